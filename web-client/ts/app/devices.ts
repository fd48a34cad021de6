/**
 * A user has one agent, a *device*, for each browser. These public functions list, accept and watch her devices, and judge their posts.
 * `users/directory.ts` does the lookups, and `docs/login.md` is the guide.
 *
 * Every function throws {@link ConclaveError}, the signal's reason, or the errors of `Endpoint.values`.
 */
import type { Endpoint } from "../endpoint/endpoint.js";
import { checkAgent, userIdOf } from "../rules/addresses.js";
import { ConclaveError, invalidOptions } from "../rules/errors.js";
import type { Address, AgentAddress, UserAddress } from "../rules/types.js";
import { type Device, LIST_AGE_MS_MAX } from "../rules/users/device_list.js";
import { abortable } from "../rules/util/abort.js";
import { optionCheck } from "../rules/util/options.js";
import { partsOf } from "./parts.js";
import type { JudgedPost, Judgement } from "../users/rules/judgement.js";
import { watchLists } from "../users/watch_lists.js";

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

/** @internal */
export const checkCancel = optionCheck<CancelOptions>({ signal: true });
const checkLookup = optionCheck<LookupOptions>({ maxAgeMs: true, signal: true });

function maxAgeOf(options: LookupOptions): number {
  checkLookup(options);
  const { maxAgeMs = LIST_AGE_MS_MAX, signal } = options;
  if (typeof maxAgeMs !== "number" || !(maxAgeMs >= 0))
    throw invalidOptions("`maxAgeMs` is not a number of at least 0");
  signal?.throwIfAborted();
  return maxAgeMs;
}

/** @internal */
export function checkUser(user: UserAddress | undefined): asserts user is UserAddress {
  if (user === undefined) throw new ConclaveError("no-user", "this endpoint was opened with a `name`, and has no user");
  if (userIdOf(user) === undefined)
    throw new ConclaveError("invalid-address", "a user's address is `user:` and an id of 1 to 256 bytes");
}

/**
 * Lists a user's devices, oldest first; by default those of the endpoint's own user. A user who has never opened the app has none.
 * The Registry lists at most 100 retired devices, and 100 others. A device that this store has seen retired stays so.
 *
 * @example
 * ```ts
 * for (const device of await listDevices(endpoint)) {
 *   if (device.agent !== endpoint.address) await retireDevice(endpoint, device.agent);
 * }
 * ```
 */
export async function listDevices(
  endpoint: Endpoint,
  user?: UserAddress,
  options: LookupOptions = {},
): Promise<readonly Device[]> {
  const maxAgeMs = maxAgeOf(options);
  user ??= endpoint.user;
  checkUser(user);
  return (await abortable(partsOf(endpoint).directory.devices(user, maxAgeMs), options.signal)).devices;
}

/** Returns the user of a device, or `undefined` for any other agent. Only the first call for a device needs the network. */
export async function userOf(
  endpoint: Endpoint,
  agent: AgentAddress,
  options: CancelOptions = {},
): Promise<UserAddress | undefined> {
  checkCancel(options);
  checkAgent(agent);
  return abortable(partsOf(endpoint).directory.userOf(agent), options.signal);
}

/** Describes one device. Returns `undefined` for any other agent. Before you act on a device's word, pass `maxAgeMs: 0`. */
export async function deviceOf(
  endpoint: Endpoint,
  agent: AgentAddress,
  options: LookupOptions = {},
): Promise<Device | undefined> {
  const maxAgeMs = maxAgeOf(options);
  checkAgent(agent);
  return abortable(partsOf(endpoint).directory.deviceOf(agent, maxAgeMs), options.signal);
}

/** Lets a new device get posts, and its posts count, in an endpoint with `newDevices: "ask"`. The choice is stored. */
export async function acceptDevice(endpoint: Endpoint, agent: AgentAddress): Promise<void> {
  await partsOf(endpoint).directory.accept(agent);
}

/**
 * Calls `listener` when a user's stored devices may have changed, in any tab. It causes no lookup. Returns a function that stops it.
 */
export function watchDevices(endpoint: Endpoint, listener: (user: UserAddress) => void): () => void {
  return watchLists(endpoint, partsOf(endpoint).directory, listener);
}

/**
 * Tells who a post is from, and whether its device counts. `serve`, views and notifications do this
 * for you. Call it yourself before you act on a post from `messages()`, `inbox()` or `history()`. `conversation` is the address that
 * the endpoint reports.
 *
 * A post with a `position` that was once `ok` after a lookup stays so, as do its author's earlier posts. If the Registry does not
 * answer, the result follows what is stored, and may change later.
 *
 * @example
 * ```ts
 * const { from, device } = await judgePost(endpoint, message.address, message);
 * if (device === "ok") console.log(from, contentText(message.content));
 * ```
 *
 * @throws {@link client!ConclaveError ConclaveError} if the store fails, and with `maxAgeMs: 0` if the Registry does not answer. Or the
 * signal's reason.
 */
export async function judgePost(
  endpoint: Endpoint,
  conversation: Address,
  post: JudgedPost,
  options: LookupOptions = {},
): Promise<Judgement> {
  const maxAgeMs = maxAgeOf(options);
  checkAgent(post?.author);
  return abortable(partsOf(endpoint).judge.check(conversation, post, maxAgeMs), options.signal);
}
