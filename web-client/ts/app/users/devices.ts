/**
 * The public functions that list, accept and watch a user's devices. A user has one agent, a *device*, for each browser.
 * `directory.ts` does the lookups, and `docs/login.md` is the guide.
 *
 * Every function throws {@link ConclaveError}, the signal's reason, or the errors of `Endpoint.values`.
 */
import { isAgent, userIdOf } from "../../rules/addresses.js";
import type { Endpoint } from "../../endpoint/index.js";
import { ConclaveError, invalidOptions } from "../../rules/errors.js";
import type { AgentAddress, UserAddress } from "../../rules/types.js";
import type { Device } from "../../rules/users/device_list.js";
import { Directory, userOfKey } from "./directory.js";
import { abortable } from "../../rules/util/abort.js";
import { optionCheck } from "../../rules/util/options.js";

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

const MAX_AGE_MS_DEFAULT = 60_000;

/** @internal */
export const checkCancel = optionCheck<CancelOptions>({ signal: true });
const checkLookup = optionCheck<LookupOptions>({ maxAgeMs: true, signal: true });

/** @internal */
export function maxAgeOf(options: LookupOptions): number {
  checkLookup(options);
  const { maxAgeMs = MAX_AGE_MS_DEFAULT, signal } = options;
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

/** @internal */
export function checkAgent(agent: AgentAddress): void {
  if (!isAgent(agent)) throw new ConclaveError("invalid-address", "an agent's address is `agent:NAME`");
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
  return (await abortable(Directory.of(endpoint).devices(user, maxAgeMs), options.signal)).devices;
}

/** Returns the devices that a post for a user goes to: the active and accepted ones, without this one. Their cards are verified. */
export async function recipientsOf(
  endpoint: Endpoint,
  user: UserAddress,
  options: LookupOptions = {},
): Promise<readonly AgentAddress[]> {
  maxAgeOf(options);
  // `listDevices` would take a missing user for the own one.
  checkUser(user ?? "user:");
  const agents = (await listDevices(endpoint, user, options))
    .filter(({ agent, state, isAccepted }) => state === "active" && isAccepted && agent !== endpoint.address)
    .map(({ agent }) => agent);
  const directory = Directory.of(endpoint);
  await abortable(Promise.all(agents.map((agent) => directory.requireDeviceOf(user, agent))), options.signal);
  return agents;
}

/** Returns the user of a device, or `undefined` for any other agent. Only the first call for a device needs the network. */
export async function userOf(
  endpoint: Endpoint,
  agent: AgentAddress,
  options: CancelOptions = {},
): Promise<UserAddress | undefined> {
  checkCancel(options);
  checkAgent(agent);
  if (agent === endpoint.address) return endpoint.user;
  return abortable(Directory.of(endpoint).userOf(agent), options.signal);
}

/** Describes one device. Returns `undefined` for any other agent. Before you act on a device's word, pass `maxAgeMs: 0`. */
export async function deviceOf(
  endpoint: Endpoint,
  agent: AgentAddress,
  options: LookupOptions = {},
): Promise<Device | undefined> {
  const maxAgeMs = maxAgeOf(options);
  const { signal } = options;
  const user = await userOf(endpoint, agent, { signal });
  if (user === undefined) return undefined;
  const { devices } = await abortable(Directory.of(endpoint).devices(user, maxAgeMs, agent), signal);
  return devices.find((device) => device.agent === agent);
}

/** Lets a new device get posts, and its posts count, in an endpoint with `newDevices: "ask"`. The choice is stored. */
export async function acceptDevice(endpoint: Endpoint, agent: AgentAddress): Promise<void> {
  const user = await userOf(endpoint, agent);
  if (user === undefined) throw new ConclaveError("unknown-agent", `${agent} is no device`);
  await Directory.of(endpoint).accept(user, agent);
  // An object has the device's held messages only while their conversation is loaded.
  if (endpoint.conversationCache)
    endpoint.readState(agent).catch(endpoint.log.onFailure("loading a conversation", { conversation: agent }));
}

/**
 * Calls `listener` when a user's stored devices may have changed, in any tab. It causes no lookup. Returns a function that stops it.
 */
export function watchDevices(endpoint: Endpoint, listener: (user: UserAddress) => void): () => void {
  const directory = Directory.of(endpoint);
  // Each lookup writes its time. Reporting that would make a listener that looks the user up call itself for ever.
  const reported = new Map<UserAddress, string>();
  const watching = new AbortController();
  const logFailure = endpoint.log.onFailure("reading the stored devices");
  const review = async (user: UserAddress): Promise<void> => {
    const devices = await directory.stored(user).then(JSON.stringify, logFailure);
    if (watching.signal.aborted || devices === undefined || reported.get(user) === devices) return;
    reported.set(user, devices);
    listener(user);
  };
  const follow = async (): Promise<void> => {
    for await (const event of endpoint.events({ signal: watching.signal })) {
      const changed = event.kind === "value" ? userOfKey(event.key) : undefined;
      // A listener that throws must not end the loop.
      if (changed !== undefined) void review(changed);
      if (event.kind === "missed")
        for (const user of (await directory.users().catch(logFailure)) ?? []) void review(user);
    }
  };
  void follow();
  return () => watching.abort();
}
