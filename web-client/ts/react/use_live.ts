/**
 * Every hook that follows a `Live` value must also work on a server, before the endpoint has opened, and when it cannot be opened. They
 * share this one, and the lint keeps out a hook that subscribes by itself.
 */
import { useMemo, useSyncExternalStore } from "react";
import { type Live, withError } from "../conversations/live.js";
import type { LoadState } from "../conversations/rules/load_state.js";
import { useSession } from "./provider.js";

const subscribeToNothing = () => () => undefined;

/**
 * Returns the latest snapshot of a live value, for a hook of your own. On a server or without a value, it returns `initial`. If the
 * provider's endpoint has failed, it returns `initial` with that `error`.
 *
 * Keep the identity of both arguments between renders.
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
