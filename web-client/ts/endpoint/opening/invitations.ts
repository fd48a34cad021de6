/**
 * Any stranger can begin a conversation with an agent, so the app decides which ones to accept. This applies its options `accept` and
 * `known`; the rules are in the engine. `applyInvitationOptions` runs in the caller's context, because a function cannot be passed to
 * the worker or tab that runs the engine.
 */
import { errorFields } from "../../rules/log/line.js";
import type { Policy } from "../../owner/settings.js";
import type { InvitationOptions } from "./open_options.js";
import { optionCheck } from "../../rules/util/options.js";
import { ConclaveError, invalidOptions } from "../../rules/errors.js";
import type { EndpointClient } from "../../tabs/endpoint_client.js";
import type { Address, AgentAddress, Invitation, UserAddress } from "../../rules/types.js";
import { idOf, isAgent, isUser, userIdOf } from "../../rules/addresses.js";
import { principalOf } from "../../rules/users/principal.js";
import type { RawInvitation } from "../../wasm/results.js";
import type { UserRegistry } from "../user_registry.js";
import { DeviceStates } from "./device_states.js";

/** The most calls of the `accept` function that run at once. */
const DECISIONS_MAX = 8;

/** How many authors are remembered as compared with the users in `known`. */
const CHECKED_AUTHORS_MAX = 1_024;

const checkQuotaBytes = optionCheck<NonNullable<InvitationOptions["quotaBytes"]>>(
  { known: true, stranger: true, allStrangers: true },
  (message) => invalidOptions(`in \`quotaBytes\`, ${message}`),
);

/** @throws `invalid-options` */
export function parsePolicy({ accept = "all", known = [], quotaBytes, sleeps = false }: InvitationOptions): Policy {
  if (typeof sleeps !== "boolean") throw invalidOptions("`sleeps` is not a boolean");
  if (accept !== "all" && accept !== "none" && typeof accept !== "function") {
    throw invalidOptions('`accept` is not "all", "none" or a function');
  }
  if (!Array.isArray(known) || !known.every((party) => isAgent(party) || userIdOf(party))) {
    throw invalidOptions("`known` is not a list of addresses such as `agent:bob` or `user:ann`");
  }
  checkQuotaBytes(quotaBytes);
  const { known: knownBytes, stranger: strangerBytes, allStrangers: allStrangersBytes } = quotaBytes ?? {};
  if (
    [knownBytes, strangerBytes, allStrangersBytes].some(
      (bytes) => bytes !== undefined && !(Number.isSafeInteger(bytes) && bytes > 0),
    )
  ) {
    throw invalidOptions("a value of `quotaBytes` is not a positive whole number");
  }
  const hasRule = typeof accept === "function";
  return { admitsAll: accept === "all", hasRule, knownBytes, strangerBytes, allStrangersBytes, sleeps };
}

/** @internal */
export function invitationOf(
  client: EndpointClient,
  states: DeviceStates,
  { address, from, members, isWaiting }: RawInvitation,
): Invitation {
  return {
    address,
    from,
    members: [...members],
    isWaiting,
    preview: () => client.call("preview", [address]),
    async devicesOf(user) {
      const devices = await devicesIn(client, address, [user]);
      const areRevoked = await Promise.all(devices.map((device) => states.isRevoked(device)));
      return devices.filter((_, index) => !areRevoked[index]);
    },
  };
}

/** The members whose signed cards name these users, also the retired ones. It needs no lookup, so a stranger causes none. */
async function devicesIn(client: EndpointClient, address: Address, users: readonly UserAddress[]) {
  if (!users.every(userIdOf)) throw new ConclaveError("invalid-address", "a user's address is `user:ID`");
  const wanted = await Promise.all(users.map((user) => principalOf(idOf(user))));
  const devices = await client.call("principals", [address]);
  return devices.flatMap(([device, principal]) => (wanted.includes(principal) ? [device] : []));
}

/**
 * Applies the options `known` and `accept` until the endpoint ends.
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
  const newStates = () => new DeviceStates(registry, closing.signal);
  if (known.length > 0) introduce(client, newStates, known.filter(isAgent), known.filter(isUser));
  if (typeof accept === "function") decideBy(client, newStates, accept);
}

/**
 * Makes agents known, and each device of these users when it writes, unless it is retired or suspended. A lookup that fails is
 * repeated after a reconnect, and when that agent writes.
 */
function introduce(
  client: EndpointClient,
  newStates: () => DeviceStates,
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
  const onWritten = async (address: Address, author: AgentAddress): Promise<void> => {
    if (users.length > 0 && !checked.has(author)) {
      if (checked.size === CHECKED_AUTHORS_MAX) checked.clear();
      checked.add(author);
      try {
        const devices = await devicesIn(client, address, users);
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
      else if (event.kind === "invitation" && event.isWaiting) void onWritten(event.address, event.from);
      else if (event.kind === "post") void onWritten(event.address, event.author);
    }
  });
}

async function isFromRevokedDevice(client: EndpointClient, states: DeviceStates, { address, from }: RawInvitation) {
  const devices = await client.call("principals", [address]);
  return devices.some(([device]) => device === from) && states.isRevoked(from);
}

/** Asks `rule` about each invitation that begins to wait. No rule can admit that of a retired or suspended device. */
function decideBy(
  client: EndpointClient,
  newStates: () => DeviceStates,
  rule: (invitation: Invitation) => boolean | Promise<boolean>,
): void {
  // The engine limits the invitations, and reports each one that it drops.
  const undecided = new Map<Address, { invitation: RawInvitation; states: DeviceStates }>();
  let running = 0;
  const decide = async (): Promise<void> => {
    running += 1;
    for (const [address, { invitation, states }] of undecided) {
      undecided.delete(address);
      try {
        // The rule comes first, so that a stranger whom it refuses causes no lookup.
        if ((await rule(invitationOf(client, states, invitation))) !== true) continue;
        if (await isFromRevokedDevice(client, states, invitation))
          client.log.warn("invitation of a retired or suspended device refused", { conversation: address });
        else await client.call("choose", ["admit", address]);
      } catch (error) {
        // The invitation keeps waiting, and `Endpoint.invitations` lists it.
        client.log.failed("admitting an invitation", error, { conversation: address });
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
