/** Every hook that follows a `Live` value must also work on a server, and before the endpoint has opened. They share this one. */
import { useSyncExternalStore } from "react";
import type { Live } from "../live/live.js";

const subscribeToNothing = () => () => undefined;

/** Returns the latest snapshot, and `initial` on a server or without a value. Both arguments must stay the same between renders. */
export function useLive<T>(live: Live<T> | undefined, initial: T): T {
  return useSyncExternalStore(live?.subscribe ?? subscribeToNothing, live?.get ?? (() => initial), () => initial);
}
