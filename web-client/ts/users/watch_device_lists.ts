/** Filters the writes to users' device lists, so that whatever shows devices updates only if a list has changed. */
import type { Log } from "../rules/log/log.js";
import type { UserAddress } from "../rules/types.js";
import { userOfDeviceListKey } from "./device_directory.js";

/**
 * Returns a function to call with the key of each value that was written. It calls `listener` if that has changed a
 * user's devices, as `read` returns them. Every lookup rewrites a list's timestamp, so a listener that looks the user
 * up would otherwise trigger itself forever.
 */
export function watchDeviceLists(
  read: (user: UserAddress) => Promise<unknown>,
  listener: (user: UserAddress) => void,
  log: Log,
): (key: string) => Promise<void> {
  const reported = new Map<UserAddress, string>();
  return async (key) => {
    const user = userOfDeviceListKey(key);
    if (user === undefined) return;
    const devices = await read(user).then(JSON.stringify, log.failureHandler("reading the stored devices"));
    if (devices === undefined || reported.get(user) === devices) return;
    reported.set(user, devices);
    listener(user);
  };
}
