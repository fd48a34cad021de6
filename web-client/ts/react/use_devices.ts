/**
 * A person must be able to notice a strange device, and retire it. This hook lists her devices. No event reports a new one, so it polls the
 * Registry while it is mounted.
 */
import { invalidOptions } from "../rules/errors.js";
import { useMemo } from "react";
import type { Endpoint } from "../endpoint/endpoint.js";
import { type Live, LiveValue } from "../conversations/live.js";
import type { LoadState } from "../conversations/rules/load_state.js";
import type { AgentAddress } from "../rules/types.js";
import type { Device } from "../rules/users/device_list.js";
import { retireDevice } from "../app/retire_device.js";
import { listDevices, watchDevices } from "../app/devices.js";
import { useEndpoint } from "./provider.js";
import { useLive } from "./use_live.js";

/** While the list is shown, the Registry is asked this often. */
const LOOKUP_EVERY_MS = 60_000;
/** Younger answers are used as they are, so a screen that has just opened shows a device that has just signed in. */
const MAX_AGE_MS = 2_000;

/** A device of the own user. */
export interface OwnDevice extends Device {
  /** Whether it is the device that shows the list. */
  readonly isCurrent: boolean;
}

/** The result of {@link useDevices}. It also has an `error` if the endpoint has no user. */
export interface DevicesState extends LoadState {
  /** Oldest first; `undefined` until they are known. */
  readonly devices: readonly OwnDevice[] | undefined;
  /** Ends a device for good. See {@link app!retireDevice retireDevice}. */
  retire(device: AgentAddress): Promise<void>;
}

type OwnDevices = Omit<DevicesState, "retire">;

const UNKNOWN: OwnDevices = { isLoading: true, devices: undefined, error: undefined };

function ownDevices(endpoint: Endpoint): Live<OwnDevices> {
  return new LiveValue(endpoint, {
    initial: UNKNOWN,
    async read() {
      const all = await listDevices(endpoint, endpoint.user, { maxAgeMs: MAX_AGE_MS });
      const devices = all.map((one) => ({ ...one, isCurrent: one.agent === endpoint.address }));
      return { isLoading: false, error: undefined, devices };
    },
    watch(refresh) {
      const timer = setInterval(refresh, LOOKUP_EVERY_MS);
      const stop = watchDevices(endpoint, (user) => user === endpoint.user && refresh());
      return () => {
        clearInterval(timer);
        stop();
      };
    },
  });
}

/** Returns the devices on which the user has signed in. */
export function useDevices(): DevicesState {
  const endpoint = useEndpoint();
  const live = useMemo(() => endpoint && ownDevices(endpoint), [endpoint]);
  const listing = useLive(live, UNKNOWN);
  return useMemo(() => {
    const retire = async (device: AgentAddress): Promise<void> => {
      // `retireDevice` would take a missing argument for this device.
      if (endpoint === undefined || device === undefined)
        throw invalidOptions("pass the `agent` of one of the listed `devices`");
      await retireDevice(endpoint, device);
    };
    return { ...listing, retire };
  }, [endpoint, listing]);
}
