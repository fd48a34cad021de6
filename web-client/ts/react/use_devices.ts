/**
 * A hook that lists the user's devices, so that the user can spot an unfamiliar one and retire it. No event reports a
 * new device, so the hook polls the Registry while it is mounted.
 */
import { invalidOptionsError } from "../rules/errors.js";
import { useMemo } from "react";
import type { Endpoint } from "../endpoint/endpoint.js";
import { type Live, LiveValue } from "../views/live_value.js";
import type { LoadState } from "../conversations/rules/load_state.js";
import type { AgentAddress } from "../rules/types.js";
import type { Device } from "../rules/users/device_list.js";
import { retireDevice } from "../app/retire_device.js";
import { listDevices, watchDevices } from "../app/devices.js";
import { useEndpoint } from "./provider.js";
import { useLive } from "./use_live.js";

/** The interval at which the Registry is polled while the device list is shown. */
const LOOKUP_EVERY_MS = 60_000;
/**
 * The maximum age of a cached device list. It is short so that a newly opened screen includes a device that has only
 * just signed in.
 */
const MAX_AGE_MS = 2_000;

/** One of the current user's devices. */
export interface OwnDevice extends Device {
  /** Whether this is the device that the app is running on. */
  readonly isCurrent: boolean;
}

/** The result of {@link useDevices}. `error` is also set if the endpoint has no user. */
export interface DevicesState extends LoadState {
  /** The user's devices, oldest first, or `undefined` until they have loaded. */
  readonly devices: readonly OwnDevice[] | undefined;
  /** Permanently revokes a device. See {@link app!retireDevice retireDevice}. */
  retire(device: AgentAddress): Promise<void>;
}

type OwnDevices = Omit<DevicesState, "retire">;

const UNKNOWN: OwnDevices = { isLoading: true, devices: undefined, error: undefined };

function liveOwnDevices(endpoint: Endpoint): Live<OwnDevices> {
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
  const live = useMemo(() => endpoint && liveOwnDevices(endpoint), [endpoint]);
  const listing = useLive(live, UNKNOWN);
  return useMemo(() => {
    const retire = async (device: AgentAddress): Promise<void> => {
      // Without an argument, `retireDevice` would retire the current device.
      if (endpoint === undefined || device === undefined)
        throw invalidOptionsError("pass the `agent` of one of the listed `devices`");
      await retireDevice(endpoint, device);
    };
    return { ...listing, retire };
  }, [endpoint, listing]);
}
