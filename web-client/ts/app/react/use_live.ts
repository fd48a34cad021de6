/** The React hook that subscribes a component to an observable `Live` value. The hooks for conversations, approvals and devices use it. */
import { useSyncExternalStore } from "react";
import type { Live } from "../live/live.js";

const subscribeToNothing = () => () => undefined;

/** Returns the latest snapshot, and `initial` on a server or without a value. Both arguments must stay the same between renders. */
export function useLive<T>(live: Live<T> | undefined, initial: T): T {
  return useSyncExternalStore(live?.subscribe ?? subscribeToNothing, live?.get ?? (() => initial), () => initial);
}
