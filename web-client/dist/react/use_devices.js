/** The hook for a screen that lists and retires the own user's devices. */
import { useMemo } from "react";
import { UserError } from "../errors.js";
import { LiveValue } from "../threads/live.js";
import { listDevices, retireDevice, watchDevices } from "../users.js";
import { useEndpoint } from "./provider.js";
import { useLive } from "./use_live.js";
/** While the list is shown, the Registry is asked this often. */
const LOOKUP_EVERY_MS = 60_000;
/** Younger answers are used as they are, so a screen that has just opened shows a device that has just signed in. */
const MAX_AGE_MS = 2_000;
const UNKNOWN = { devices: undefined, error: undefined };
function ownDevices(endpoint) {
  const read = () =>
    listDevices(endpoint, endpoint.user, { maxAgeMs: MAX_AGE_MS }).then(
      (all) => ({ ...UNKNOWN, devices: all.map((one) => ({ ...one, isCurrent: one.agent === endpoint.address })) }),
      (error) => ({ ...UNKNOWN, error }),
    );
  return new LiveValue(UNKNOWN, read, (refresh) => {
    const timer = setInterval(refresh, LOOKUP_EVERY_MS);
    const stop = watchDevices(endpoint, (user) => user === endpoint.user && refresh());
    return () => {
      clearInterval(timer);
      stop();
    };
  });
}
/** Returns the devices on which the user has signed in. */
export function useDevices() {
  const endpoint = useEndpoint();
  const live = useMemo(() => endpoint && ownDevices(endpoint), [endpoint]);
  const listing = useLive(live, UNKNOWN);
  return useMemo(() => {
    const retire = async (device) => {
      // `retireDevice` would take a missing argument for this device.
      if (endpoint === undefined || device === undefined)
        throw new UserError("invalid-options", "pass the `agent` of one of the listed `devices`");
      await retireDevice(endpoint, device);
    };
    return { ...listing, retire };
  }, [endpoint, listing]);
}
