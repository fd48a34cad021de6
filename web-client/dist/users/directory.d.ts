import type { Endpoint } from "../endpoint.js";
import type { AgentAddress, UserAddress } from "../types.js";
import { type Device, type DeviceList } from "./device_list.js";
/** The user whose list a note is, or `undefined` for any other note. */
export declare const userOfKey: (key: string) => UserAddress | undefined;
/** Some devices, and whether the answer was as young as the caller wanted. */
export interface Found {
  readonly devices: readonly Device[];
  readonly isFresh: boolean;
}
export declare class Directory {
  #private;
  private constructor();
  /** @throws {@link UserError} `invalid-options` if `given` is no endpoint. */
  static of(given: Endpoint): Directory;
  /** Whether new devices wait for the app. */
  get asks(): boolean;
  /**
   * Returns a user's devices, from the notes if they are younger than `maxAgeMs` and include `wanted`. After a failed lookup an
   * older answer will do, unless `maxAgeMs` is 0.
   */
  devices(user: UserAddress, maxAgeMs: number, wanted?: AgentAddress): Promise<Found>;
  /** Returns the user whose id matches an agent's signed card, or `undefined` if the agent is no device. */
  userOf(agent: AgentAddress): Promise<UserAddress | undefined>;
  /** Throws unless a listed agent's signed card names this user. */
  requireDeviceOf(user: UserAddress, agent: AgentAddress): Promise<void>;
  accept(user: UserAddress, agent: AgentAddress): Promise<void>;
  retire(user: UserAddress, agent: AgentAddress, signal: AbortSignal | undefined): Promise<void>;
  /** A user's stored devices, without a lookup. */
  stored(user: UserAddress): Promise<DeviceList["devices"] | undefined>;
  /** The users that have a stored list. */
  users(): Promise<UserAddress[]>;
}
