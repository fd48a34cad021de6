/**
 * Debounces a state, so that the chat reacts only if it persists. A warning that disappears within a second is only a
 * distraction.
 */
import { useEffect, useState } from "react";
import { startTimer } from "../../time/timer.js";
import { useStableCallback } from "../use_stable_callback.js";

/**
 * Returns whether `state` has been unchanged for `delayMs`. The delay is read when the state changes. Always returns
 * `false` for `undefined`.
 */
export function useIsUnchangedFor(state: string | undefined, delayMs: number): boolean {
  const [lasting, setLasting] = useState<string | undefined>(undefined);
  const getDelayMs = useStableCallback(() => delayMs);
  useEffect(() => {
    if (state === undefined) return undefined;
    const cancelTimer = startTimer(() => setLasting(state), getDelayMs());
    return () => {
      cancelTimer();
      setLasting(undefined);
    };
  }, [state, getDelayMs]);
  return state !== undefined && (state === lasting || delayMs === 0);
}
