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
export function invitationOf(client: EndpointClient, { address, from, members, isWaiting }: RawInvitation): Invitation {
  return {
    address,
    from,
    members: [...members],
    isWaiting,
    preview: () => client.call("preview", [address]),
    devicesOf: (user) => devicesIn(client, address, [user]),
  };
}

/** The members that are devices of these users. Each member's signed card has the hash of its user's id, so this needs no lookup. */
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
export function applyInvitationOptions(client: EndpointClient, { accept, known = [] }: InvitationOptions): void {
  if (known.length > 0) introduce(client, known.filter(isAgent), known.filter(isUser));
  if (typeof accept === "function") decideBy(client, accept);
}

/**
 * Makes agents known, and each device of these users when it writes. A lookup that fails is repeated after a reconnect, and when that
 * agent writes.
 */
function introduce(client: EndpointClient, agents: readonly AgentAddress[], users: readonly UserAddress[]): void {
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
      const devices = await devicesIn(client, address, users).catch((error: unknown) => {
        client.log.debug("author's user not checked yet", { agent: author, ...errorFields(error) });
        checked.delete(author);
      });
      if (devices?.includes(author)) missing.add(author);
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

/** Asks `rule` about each invitation that begins to wait. */
function decideBy(client: EndpointClient, rule: (invitation: Invitation) => boolean | Promise<boolean>): void {
  // The engine limits the invitations, and reports each one that it drops.
  const undecided = new Map<Address, RawInvitation>();
  let running = 0;
  const decide = async (): Promise<void> => {
    running += 1;
    for (const [address, invitation] of undecided) {
      undecided.delete(address);
      try {
        if ((await rule(invitationOf(client, invitation))) === true) await client.call("choose", ["admit", address]);
      } catch (error) {
        // The invitation keeps waiting, and `Endpoint.invitations` lists it.
        client.log.failed("admitting an invitation", error, { conversation: address });
      }
    }
    running -= 1;
  };
  void client.closed.then(() => undecided.clear());
  client.watch((events) => {
    for (const event of events) {
      if (event.kind === "begin") undecided.clear();
      if (event.kind !== "invitation") continue;
      if (event.isWaiting) undecided.set(event.address, event);
      else undecided.delete(event.address);
      if (running < DECISIONS_MAX) void decide();
    }
  });
}
