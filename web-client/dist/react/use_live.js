/** Connects a `Live` value to a component. */
import { useSyncExternalStore } from "react";
const subscribeToNothing = () => () => undefined;
/** Returns the latest snapshot, and `initial` on a server or without a value. Both arguments must stay the same between renders. */
export function useLive(live, initial) {
  return useSyncExternalStore(live?.subscribe ?? subscribeToNothing, live?.get ?? (() => initial), () => initial);
}
