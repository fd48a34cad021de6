import type { AgentAddress } from "../types.js";
import { type Device } from "../users.js";
/** A device of the own user. */
export interface OwnDevice extends Device {
  /** Whether it is the device that shows the list. */
  readonly isCurrent: boolean;
}
/** The result of {@link useDevices}. */
export interface DevicesState {
  /** Oldest first; `undefined` until they are known. */
  readonly devices: readonly OwnDevice[] | undefined;
  /** Why they are not known, for example because the endpoint has no user. */
  readonly error: Error | undefined;
  /** Ends a device for good. See {@link users!retireDevice retireDevice}. */
  retire(device: AgentAddress): Promise<void>;
}
/** Returns the devices on which the user has signed in. */
export declare function useDevices(): DevicesState;
