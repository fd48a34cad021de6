/**
 * The public functions that list, accept and watch a user's devices, and check their posts. A *device* is the agent
 * that a user has in one browser. `users/device_directory.ts` performs the lookups, and `docs/login.md` is the guide.
 *
 * Every function can throw {@link ConclaveError}, the signal's reason, or the errors of `Endpoint.values`.
 */
import type { Endpoint } from "../endpoint/endpoint.js";
import { internalsOf } from "../endpoint/internals.js";
import { type CancelOptions, checkPostAuthor, type LookupOptions, parseMaxAgeMs } from "../endpoint/posts/delivery.js";
import { checkAgentAddress, parseUserId } from "../rules/addresses.js";
import { ConclaveError } from "../rules/errors.js";
import type { Address, AgentAddress, UserAddress } from "../rules/types.js";
import type { Device } from "../rules/users/device_list.js";
import { createOptionCheck } from "../rules/util/options.js";
import { LIST_PREFIX } from "../users/device_directory.js";
import type { AuthoredPost, AuthorCheck } from "../users/rules/author_check.js";
import { watchDeviceLists } from "../users/watch_device_lists.js";

/** @internal */
export const checkCancelOptions = createOptionCheck<CancelOptions>({ signal: true });

/** @internal */
export function checkUser(user: UserAddress | undefined): asserts user is UserAddress {
  if (user === undefined) throw new ConclaveError("no-user", "this endpoint was opened with a `name`, and has no user");
  if (parseUserId(user) === undefined)
    throw new ConclaveError("invalid-address", "a user's address must be `user:ID`, with an id of 1 to 256 bytes");
}

/**
 * Lists a user's devices, oldest first. `user` defaults to the endpoint's own user. A user who has never opened the app
 * has no devices. The Registry lists at most 100 retired devices and 100 others. A device that this store has seen as
 * retired is still reported as retired, including up to 400 that the Registry no longer lists.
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
  const maxAgeMs = parseMaxAgeMs(options);
  user ??= endpoint.user;
  checkUser(user);
  return internalsOf(endpoint).client.call("devices", [user, maxAgeMs, undefined], options.signal);
}

/**
 * Returns the user who owns a device, or `undefined` if the agent is not a device. Only the first call for each device
 * needs the network.
 */
export async function userOf(
  endpoint: Endpoint,
  agent: AgentAddress,
  options: CancelOptions = {},
): Promise<UserAddress | undefined> {
  checkCancelOptions(options);
  checkAgentAddress(agent);
  return internalsOf(endpoint).client.call("userOf", [agent], options.signal);
}

/**
 * Returns the details of a device, or `undefined` if the agent is not a device. Pass `maxAgeMs: 0` before acting on
 * something that the device has said.
 */
export async function deviceOf(
  endpoint: Endpoint,
  agent: AgentAddress,
  options: LookupOptions = {},
): Promise<Device | undefined> {
  const maxAgeMs = parseMaxAgeMs(options);
  checkAgentAddress(agent);
  return internalsOf(endpoint).client.call("deviceOf", [agent, maxAgeMs], options.signal);
}

/**
 * Accepts a new device, so that it can receive posts and its own posts are treated as valid. Needed only for an
 * endpoint opened with `newDevices: "ask"`. The choice is persisted.
 */
export async function acceptDevice(endpoint: Endpoint, agent: AgentAddress): Promise<void> {
  checkAgentAddress(agent);
  await internalsOf(endpoint).client.call("acceptDevice", [agent]);
}

/**
 * Calls `listener` whenever a user's stored device list may have changed, in any tab. Watching does not trigger a
 * lookup. Returns a function that unsubscribes.
 */
export function watchDevices(endpoint: Endpoint, listener: (user: UserAddress) => void): () => void {
  const { client, events, log } = internalsOf(endpoint);
  let isWatching = true;
  const read = (user: UserAddress) => client.call("storedDevices", [user]);
  const review = watchDeviceLists(read, (user) => isWatching && listener(user), log);
  const reviewAll = async (): Promise<void> => {
    const lists = await endpoint.values.list(LIST_PREFIX).catch(log.failureHandler("reading the stored devices"));
    for (const [key] of lists ?? []) void review(key);
  };
  const stop = events.listen((event) => {
    if (event.kind === "value") void review(event.key);
    if (event.kind === "missed") void reviewAll();
  });
  return () => {
    isWatching = false;
    stop();
  };
}

/**
 * Determines who a post is from, and whether the device or agent that wrote it is in good standing. `serve`, views
 * and notifications do this for you, and a delivery has its own `checkAuthor`. Call this function before acting on a
 * post from `history()` or an event. `conversation` is the conversation's address as the endpoint reports it.
 *
 * Once a lookup has found a post with a `position` to be `ok`, that post and its author's earlier posts stay `ok`. If
 * the Registry does not respond, the result is based on stored data, and has `isUnconfirmed` set.
 *
 * @example
 * ```ts
 * const { from, device, isUnconfirmed } = await checkAuthor(endpoint, address, entry);
 * if (device === "ok" && !isUnconfirmed) console.log(from, contentText(entry.content));
 * ```
 *
 * @throws {@link client!ConclaveError ConclaveError} if the store fails, or if `maxAgeMs` is 0 and the Registry does
 *   not respond. Throws the signal's reason if aborted.
 */
export async function checkAuthor(
  endpoint: Endpoint,
  conversation: Address,
  post: AuthoredPost,
  options: LookupOptions = {},
): Promise<AuthorCheck> {
  const maxAgeMs = parseMaxAgeMs(options);
  checkAgentAddress(post?.author);
  return checkPostAuthor(internalsOf(endpoint).client, conversation, post, maxAgeMs, options.signal);
}
