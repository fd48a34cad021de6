/** An app knows users, and a conversation's address names devices. The public function `addressWith` chooses a device for each user. */
import type { Endpoint } from "../endpoint/endpoint.js";
import { isUser, looksLikeDevice, partyOf, userIdOf } from "../rules/addresses.js";
import { ConclaveError } from "../rules/errors.js";
import type { GroupAddress, Party, UserAddress } from "../rules/types.js";
import { abortable } from "../rules/util/abort.js";
import { partsOf } from "./parts.js";
import { type CancelOptions, checkCancel } from "./devices.js";
import type { Directory } from "../users/directory.js";
import { checkDevice } from "../users/rules/judgement.js";
import { addressesOf, checkSize, groupOf, isAgentAddress, quoted } from "../conversations/rules/address.js";
import { checkMembership, type MemberFacts } from "../conversations/rules/membership.js";

/**
 * Returns the address of a conversation with these users and agents: `group:` with all names, also for two. So every member can open
 * it. Keep it with whatever the conversation is about, because a later call may choose other devices, and so another conversation.
 *
 * The own user is this device, and need not be listed. For another user, it asks the Registry for the device that she has used last.
 * If you know the device, pass its `agent:` address. Nothing is sent to anybody.
 *
 * @example
 * ```ts
 * const address = await addressWith(endpoint, ["user:ann", "agent:clerk"]); // "group:clerk,u-…,u-…"
 * ```
 *
 * @throws {@link client!ConclaveError ConclaveError} `unknown-agent` names a user without a device that can take part.
 * `invalid-address` is for more than 32 members, or none but the own user. A lookup can fail with `network-unavailable`. Or the
 * signal's reason.
 */
export async function addressWith(
  endpoint: Endpoint,
  members: readonly Party[],
  options: CancelOptions = {},
): Promise<GroupAddress> {
  checkCancel(options);
  const { directory } = partsOf(endpoint);
  const others = parseParties(members).filter((party) => party !== partyOf(endpoint) && party !== endpoint.address);
  checkSize(others.length + 1);
  options.signal?.throwIfAborted();
  const find = async (party: Party): Promise<MemberFacts> =>
    isUser(party) ? lastUsed(directory, party) : { agent: party, user: await directory.userOf(party), device: "ok" };
  const found = await abortable(Promise.all(others.map(find)), options.signal);
  const { address, sharedAddress } = addressesOf(groupOf(found.map(({ agent }) => agent)), endpoint.address);
  checkMembership(sharedAddress, found, endpoint);
  // A device that the caller has named may have been found in the store, without a lookup.
  if (others.every((party) => isUser(party) || !looksLikeDevice(party))) directory.noteLookedUp(address);
  return sharedAddress;
}

/** Returns each member once. */
function parseParties(members: unknown): Party[] {
  if (!Array.isArray(members))
    throw new ConclaveError("invalid-address", 'the members are a list, such as `["user:ann"]`');
  for (const member of members)
    if (!isAgentAddress(member) && userIdOf(member) === undefined)
      throw new ConclaveError("invalid-address", `${quoted(member)} is neither \`user:ID\` nor \`agent:NAME\``);
  return [...new Set<Party>(members)];
}

async function lastUsed(directory: Directory, user: UserAddress): Promise<MemberFacts> {
  const devices = await directory.byLastUse(user);
  const device = devices.find((one) => checkDevice(one) === "ok");
  if (device === undefined) {
    const states = [...new Set(devices.map(checkDevice))].join(" or ");
    const reason = devices.length === 0 ? "has never opened the app" : `has only devices that are ${states}`;
    throw new ConclaveError("unknown-agent", `${user} ${reason}`);
  }
  await directory.requireDeviceOf(user, device.agent);
  return { agent: device.agent, user, device: "ok" };
}
