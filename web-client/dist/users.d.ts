import type { Endpoint } from "./endpoint.js";
import type { Address, AgentAddress, UserAddress } from "./types.js";
import { type AuthorCheck, type AuthoredPost } from "./users/authors.js";
import type { Device } from "./users/device_list.js";
export { ConclaveError, UserError, type UserErrorCode } from "./errors.js";
export type { UserAddress } from "./types.js";
export type { AuthorCheck, AuthoredPost, Device };
/** How to cancel a call. */
export interface CancelOptions {
  /** Stops waiting for the result. */
  readonly signal?: AbortSignal | undefined;
}
/** How fresh an answer must be. */
export interface LookupOptions extends CancelOptions {
  /**
   * The age in milliseconds up to which a stored answer is used: 60,000 by default. If the Registry does not answer, an older one is
   * used too. With 0, the Registry is asked now, and the call fails without its answer.
   */
  readonly maxAgeMs?: number;
}
/**
 * Lists a user's devices, oldest first; by default those of the endpoint's own user. A user who has never opened the app has none.
 * The Registry lists at most 100 retired devices, and 100 others.
 *
 * @example
 * ```ts
 * for (const device of await listDevices(endpoint)) {
 *   if (device.agent !== endpoint.address) await retireDevice(endpoint, device.agent);
 * }
 * ```
 */
export declare function listDevices(
  endpoint: Endpoint,
  user?: UserAddress,
  options?: LookupOptions,
): Promise<readonly Device[]>;
/** Returns the devices that a post for a user goes to: the active and accepted ones, without this one. Their cards are verified. */
export declare function recipientsOf(
  endpoint: Endpoint,
  user: UserAddress,
  options?: LookupOptions,
): Promise<readonly AgentAddress[]>;
/** Returns the user of a device, or `undefined` for any other agent. Only the first call for a device needs the network. */
export declare function userOf(
  endpoint: Endpoint,
  agent: AgentAddress,
  options?: CancelOptions,
): Promise<UserAddress | undefined>;
/** Describes one device. Returns `undefined` for any other agent. Before you act on a device's word, pass `maxAgeMs: 0`. */
export declare function deviceOf(
  endpoint: Endpoint,
  agent: AgentAddress,
  options?: LookupOptions,
): Promise<Device | undefined>;
/**
 * Tells whether a received post counts. Threads call this for every post. `conversation` is the address that the endpoint reports.
 *
 * A certified post that was once `ok` after a lookup stays so, as do its author's earlier posts. If the Registry does not answer,
 * the result follows what is stored and may change later; only with `maxAgeMs: 0` does the call fail.
 */
export declare function checkAuthor(
  endpoint: Endpoint,
  conversation: Address,
  post: AuthoredPost,
  options?: LookupOptions,
): Promise<AuthorCheck>;
/**
 * Ends a device of the endpoint's own user for good; by default this one. Safe to repeat. The device keeps its history until
 * `Endpoint.reset` is called there.
 */
export declare function retireDevice(endpoint: Endpoint, agent?: AgentAddress, options?: CancelOptions): Promise<void>;
/** Lets a new device get posts, and its posts count, in an endpoint with `newDevices: "ask"`. The choice is stored. */
export declare function acceptDevice(endpoint: Endpoint, agent: AgentAddress): Promise<void>;
/**
 * Calls `listener` when a user's stored devices may have changed, in any tab. It causes no lookup. Returns a function that stops it.
 */
export declare function watchDevices(endpoint: Endpoint, listener: (user: UserAddress) => void): () => void;
