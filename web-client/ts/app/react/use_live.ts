/** Connects a `Live` value to a component. */
import { useSyncExternalStore } from "react";
import type { Live } from "../threads/live.js";

const subscribeToNothing = () => () => undefined;

/** Returns the latest snapshot, and `initial` on a server or without a value. Both arguments must stay the same between renders. */
export function useLive<T>(live: Live<T> | undefined, initial: T): T {
  return useSyncExternalStore(live?.subscribe ?? subscribeToNothing, live?.get ?? (() => initial), () => initial);
}
