/**
 * Any tab may store a new list of a user's devices, and a page that shows devices must follow it. This file watches the store's events for
 * those writes, and calls a listener when a list has really changed.
 */
import type { Endpoint } from "../endpoint/endpoint.js";
import type { UserAddress } from "../rules/types.js";
import { type Directory, userOfKey } from "./directory.js";

/** Calls `listener` when a user's stored devices have changed. It reads nothing unless `isWanted`. Returns a function that stops it. */
export function watchLists(
  endpoint: Endpoint,
  directory: Directory,
  listener: (user: UserAddress) => void,
  isWanted = (): boolean => true,
): () => void {
  // Each lookup writes its time. Reporting that would make a listener that looks the user up call itself for ever.
  const reported = new Map<UserAddress, string>();
  const watching = new AbortController();
  const logFailure = endpoint.log.onFailure("reading the stored devices");
  const review = async (user: UserAddress): Promise<void> => {
    const devices = await directory.stored(user).then(JSON.stringify, logFailure);
    if (watching.signal.aborted || devices === undefined || reported.get(user) === devices) return;
    reported.set(user, devices);
    listener(user);
  };
  const follow = async (): Promise<void> => {
    for await (const event of endpoint.events({ signal: watching.signal })) {
      if (!isWanted()) continue;
      const changed = event.kind === "value" ? userOfKey(event.key) : undefined;
      // A listener that throws must not end the loop.
      if (changed !== undefined) void review(changed);
      if (event.kind === "missed")
        for (const user of (await directory.users().catch(logFailure)) ?? []) void review(user);
    }
  };
  void follow();
  return () => watching.abort();
}
