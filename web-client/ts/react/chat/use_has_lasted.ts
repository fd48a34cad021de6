/** A warning that is gone within a second only distracts. This hook debounces a state, so that the chat acts only on one that lasts. */
import { useEffect, useState } from "react";
import { startTimer } from "../../time/timer.js";
import { useStableCallback } from "../use_stable_callback.js";

/** Whether `state` has been the same for `delayMs`. The delay is read when a state begins, and `undefined` is no state. */
export function useHasLasted(state: string | undefined, delayMs: number): boolean {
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
