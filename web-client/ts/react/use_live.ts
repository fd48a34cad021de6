/**
 * The shared hook for subscribing to a `Live` value. It handles server rendering, an endpoint that is not open yet and
 * one that has failed to open. A lint rule stops other hooks from subscribing directly.
 */
import { useMemo, useSyncExternalStore } from "react";
import { type Live, withError } from "../views/live_value.js";
import type { LoadState } from "../conversations/rules/load_state.js";
import { useSession } from "./provider.js";

const subscribeToNothing = () => () => undefined;

/**
 * Subscribes to a live value and returns its latest snapshot, for use in custom hooks. Returns `initial` during server
 * rendering or if `live` is `undefined`. If the provider's endpoint has failed, returns `initial` with `error` set to
 * the cause.
 *
 * Both arguments must keep a stable identity between renders.
 */
export function useLive<T extends LoadState>(live: Live<T> | undefined, initial: T): T {
  const [failure] = useSession(({ status, error }) => (status === "failed" ? error : undefined));
  const failed = useMemo(() => failure && withError(initial, failure), [failure, initial]);
  const snapshot = useSyncExternalStore(
    live?.subscribe ?? subscribeToNothing,
    live?.get ?? (() => initial),
    () => initial,
  );
  return failed ?? snapshot;
}
