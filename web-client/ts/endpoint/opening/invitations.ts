/**
 * Applies the `accept` and `known` options, with which an app decides which strangers may start a conversation with its
 * agent. The engine enforces the rules, but `applyInvitationOptions` runs in the caller's context, because an `accept`
 * function cannot be passed to the worker or tab that runs the engine.
 */
import { errorFields } from "../../rules/log/line.js";
import type { AdmissionPolicy } from "../../owner/settings.js";
import type { InvitationOptions } from "./open_options.js";
import { createOptionCheck } from "../../rules/util/options.js";
import { ConclaveError, invalidOptionsError } from "../../rules/errors.js";
import type { EndpointClient } from "../../tabs/endpoint_client.js";
import type { Address, AgentAddress, Invitation, UserAddress } from "../../rules/types.js";
import { toUserId, isAgent, isUser, parseUserId } from "../../rules/addresses.js";
import { computePrincipalId } from "../../rules/users/principal.js";
import type { RawInvitation } from "../../wasm/result_types.js";
import type { UserRegistry } from "../../users/user_registry.js";
import { DeviceStateCache } from "./device_state_cache.js";

/** The maximum number of concurrent calls to the app's `accept` function. */
const DECISIONS_MAX = 8;

/** The maximum size of the cache of authors that have already been checked against the users in the `known` option. */
const CHECKED_AUTHORS_MAX = 1_024;

const checkQuotaBytes = createOptionCheck<NonNullable<InvitationOptions["quotaBytes"]>>(
  { known: true, stranger: true, allStrangers: true },
  (message) => invalidOptionsError(`in \`quotaBytes\`, ${message}`),
);

/**
 * Validates the invitation options and converts them to the engine's `AdmissionPolicy`.
 *
 * @throws `invalid-options`
 */
export function parseAdmissionPolicy({
  accept = "all",
  known = [],
  quotaBytes,
  sleeps = false,
}: InvitationOptions): AdmissionPolicy {
  if (typeof sleeps !== "boolean") throw invalidOptionsError("`sleeps` is not a boolean");
  if (accept !== "all" && accept !== "none" && typeof accept !== "function") {
    throw invalidOptionsError('`accept` must be "all", "none" or a function');
  }
  if (!Array.isArray(known) || !known.every((party) => isAgent(party) || parseUserId(party))) {
    throw invalidOptionsError("`known` must be an array of addresses such as `agent:bob` or `user:ann`");
  }
  checkQuotaBytes(quotaBytes);
  const { known: knownBytes, stranger: strangerBytes, allStrangers: allStrangersBytes } = quotaBytes ?? {};
  if (
    [knownBytes, strangerBytes, allStrangersBytes].some(
      (bytes) => bytes !== undefined && !(Number.isSafeInteger(bytes) && bytes > 0),
    )
  ) {
    throw invalidOptionsError("the values in `quotaBytes` must be positive integers");
  }
  const hasRule = typeof accept === "function";
  return { admitsAll: accept === "all", hasRule, knownBytes, strangerBytes, allStrangersBytes, sleeps };
}

/** @internal */
export function toInvitation(
  client: EndpointClient,
  states: DeviceStateCache,
  { address, from, members, isWaiting }: RawInvitation,
): Invitation {
  return {
    address,
    from,
    members: [...members],
    isWaiting,
    preview: () => client.call("preview", [address]),
    async devicesOf(user) {
      const devices = await findUserDevices(client, address, [user]);
      const areRevoked = await Promise.all(devices.map((device) => states.isRevoked(device)));
      return devices.filter((_, index) => !areRevoked[index]);
    },
  };
}

/**
 * Returns the members of a conversation whose signed agent cards identify them as devices of `users`, including retired
 * devices. It makes no Registry lookup, so a stranger cannot use it to trigger one.
 */
async function findUserDevices(client: EndpointClient, address: Address, users: readonly UserAddress[]) {
  if (!users.every(parseUserId)) throw new ConclaveError("invalid-address", "a user's address must be `user:ID`");
  const wanted = await Promise.all(users.map((user) => computePrincipalId(toUserId(user))));
  const devices = await client.call("principals", [address]);
  return devices.flatMap(([device, principal]) => (wanted.includes(principal) ? [device] : []));
}

/**
 * Applies the `known` and `accept` options until the endpoint closes.
 *
 * @internal
 */
export function applyInvitationOptions(
  client: EndpointClient,
  registry: UserRegistry,
  { accept, known = [] }: InvitationOptions,
): void {
  const closing = new AbortController();
  void client.closed.then(() => closing.abort());
  const newStates = () => new DeviceStateCache(registry, closing.signal);
  if (known.length > 0) markContactsKnown(client, newStates, known.filter(isAgent), known.filter(isUser));
  if (typeof accept === "function") applyAcceptRule(client, newStates, accept);
}

/**
 * Marks `agents` as known, and does the same for each device of `users` when it writes to the local agent, unless the
 * device is retired or suspended. A failed lookup is retried after a reconnect, and when the agent in question writes.
 */
function markContactsKnown(
  client: EndpointClient,
  newStates: () => DeviceStateCache,
  agents: readonly AgentAddress[],
  users: readonly UserAddress[],
): void {
  const missing = new Set(agents);
  const checked = new Set<AgentAddress>();
  const lookUp = async (wanted: readonly AgentAddress[]): Promise<void> => {
    for (const agent of wanted) {
      if (!missing.delete(agent)) continue;
      await client.call("choose", ["know", agent]).catch((error: unknown) => {
        client.log.debug("known agent not found yet", { agent, ...errorFields(error) });
        missing.add(agent);
      });
    }
  };
  const onPostReceived = async (address: Address, author: AgentAddress): Promise<void> => {
    if (users.length > 0 && !checked.has(author)) {
      if (checked.size === CHECKED_AUTHORS_MAX) checked.clear();
      checked.add(author);
      try {
        const devices = await findUserDevices(client, address, users);
        if (devices.includes(author) && !(await newStates().isRevoked(author))) missing.add(author);
      } catch (error) {
        client.log.debug("author's user not checked yet", { agent: author, ...errorFields(error) });
        checked.delete(author);
      }
    }
    await lookUp([author]);
  };
  client.watch((events) => {
    for (const event of events) {
      if (event.kind === "connection" && event.state === "online") void lookUp([...missing]);
      else if (event.kind === "invitation" && event.isWaiting) void onPostReceived(event.address, event.from);
      else if (event.kind === "post") void onPostReceived(event.address, event.author);
    }
  });
}

async function isFromRevokedDevice(client: EndpointClient, states: DeviceStateCache, { address, from }: RawInvitation) {
  const devices = await client.call("principals", [address]);
  return devices.some(([device]) => device === from) && states.isRevoked(from);
}

/**
 * Calls `rule` for each invitation that starts waiting, and admits those for which it returns `true`. An invitation
 * from a retired or suspended device is never admitted.
 */
function applyAcceptRule(
  client: EndpointClient,
  newStates: () => DeviceStateCache,
  rule: (invitation: Invitation) => boolean | Promise<boolean>,
): void {
  // This map is bounded, because the engine limits the number of invitations and reports each one that it drops.
  const undecided = new Map<Address, { invitation: RawInvitation; states: DeviceStateCache }>();
  let running = 0;
  const decide = async (): Promise<void> => {
    running += 1;
    for (const [address, { invitation, states }] of undecided) {
      undecided.delete(address);
      try {
        // Call the rule first, so that a stranger whom it rejects does not trigger a Registry lookup.
        if ((await rule(toInvitation(client, states, invitation))) !== true) continue;
        if (await isFromRevokedDevice(client, states, invitation))
          client.log.warn("invitation from a retired or suspended device refused", { conversation: address });
        else await client.call("choose", ["admit", address]);
      } catch (error) {
        // After a failure, the invitation stays pending, and `Endpoint.invitations` lists it.
        client.log.logFailure("admitting an invitation", error, { conversation: address });
      }
    }
    running -= 1;
  };
  void client.closed.then(() => undecided.clear());
  client.watch((events) => {
    const states = newStates();
    for (const event of events) {
      if (event.kind === "begin") undecided.clear();
      if (event.kind !== "invitation") continue;
      if (event.isWaiting) undecided.set(event.address, { invitation: event, states });
      else undecided.delete(event.address);
      if (running < DECISIONS_MAX) void decide();
    }
  });
}
