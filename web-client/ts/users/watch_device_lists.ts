/**
 * Watches the store's events for writes to users' device lists, and calls a listener when a list has actually changed.
 * Any tab may store a new list, and a page that shows devices must stay up to date.
 */
import type { Endpoint } from "../endpoint/endpoint.js";
import { internalsOf } from "../endpoint/internals.js";
import type { UserAddress } from "../rules/types.js";
import { type DeviceDirectory, userOfDeviceListKey } from "./device_directory.js";

/**
 * Calls `listener` whenever a user's stored devices change, and returns a function that stops watching. Nothing is read
 * while `isWanted` returns false.
 */
export function watchDeviceLists(
  endpoint: Endpoint,
  directory: DeviceDirectory,
  listener: (user: UserAddress) => void,
  isWanted = (): boolean => true,
): () => void {
  // Report only real changes. Every lookup rewrites the list's timestamp, so a listener that looks the user up would
  // otherwise trigger itself forever.
  const reported = new Map<UserAddress, string>();
  const watching = new AbortController();
  const logFailure = internalsOf(endpoint).log.failureHandler("reading the stored devices");
  const review = async (user: UserAddress): Promise<void> => {
    const devices = await directory.storedDevices(user).then(JSON.stringify, logFailure);
    if (watching.signal.aborted || devices === undefined || reported.get(user) === devices) return;
    reported.set(user, devices);
    listener(user);
  };
  const follow = async (): Promise<void> => {
    for await (const event of endpoint.events({ signal: watching.signal })) {
      if (!isWanted()) continue;
      const changed = event.kind === "value" ? userOfDeviceListKey(event.key) : undefined;
      // Not awaited, so that a listener that throws cannot end the loop.
      if (changed !== undefined) void review(changed);
      if (event.kind === "missed")
        for (const user of (await directory.users().catch(logFailure)) ?? []) void review(user);
    }
  };
  void follow();
  return () => watching.abort();
}
