/**
 * The public function `addressWith`. Apps deal in users, but a conversation's address lists devices, so it chooses a
 * device for each user.
 */
import type { Endpoint } from "../endpoint/endpoint.js";
import { internalsOf } from "../endpoint/internals.js";
import type { CancelOptions } from "../endpoint/posts/delivery.js";
import { isUser, looksLikeDevice, endpointParty, parseUserId } from "../rules/addresses.js";
import { ConclaveError } from "../rules/errors.js";
import type { GroupAddress, Party } from "../rules/types.js";
import { abortable } from "../rules/util/abort.js";
import { markLookedUp } from "../views/membership_checker.js";
import { checkCancelOptions } from "./devices.js";
import {
  toConversationAddresses,
  checkMemberCount,
  toGroupAddress,
  isAgentAddress,
  quoteForError,
} from "../conversations/rules/address.js";
import { checkMembership, type StoredMemberInfo } from "../conversations/rules/membership.js";

/**
 * Returns the address of a conversation with the given users and agents. The result is a `group:` address that lists
 * every member, even if there are only two, so any member can open it. Store it with whatever the conversation is
 * about, because a later call may choose different devices and therefore a different conversation.
 *
 * The endpoint's own user is represented by this device and need not be listed. For any other user, the Registry is
 * queried for their most recently used device. If you already know the device, pass its `agent:` address. Nothing is
 * sent to the members.
 *
 * @example
 * ```ts
 * const address = await addressWith(endpoint, ["user:ann", "agent:clerk"]); // "group:clerk,u-…,u-…"
 * ```
 *
 * @throws {@link client!ConclaveError ConclaveError} `unknown-agent` if a user has no device that can take part,
 *   `invalid-address` if there are more than 32 members or none besides the endpoint's own user, or
 *   `network-unavailable` or `device-retired` if a lookup fails. Throws the signal's reason if aborted.
 */
export async function addressWith(
  endpoint: Endpoint,
  members: readonly Party[],
  options: CancelOptions = {},
): Promise<GroupAddress> {
  checkCancelOptions(options);
  const { client } = internalsOf(endpoint);
  const others = parseParties(members).filter(
    (party) => party !== endpointParty(endpoint) && party !== endpoint.address,
  );
  checkMemberCount(others.length + 1);
  options.signal?.throwIfAborted();
  const find = async (party: Party): Promise<StoredMemberInfo> =>
    isUser(party)
      ? { agent: await client.call("lastUsedDevice", [party]), user: party, device: "ok" }
      : { agent: party, user: await client.call("userOf", [party]), device: "ok" };
  const found = await abortable(Promise.all(others.map(find)), options.signal);
  const { address, sharedAddress } = toConversationAddresses(
    toGroupAddress(found.map(({ agent }) => agent)),
    endpoint.address,
  );
  checkMembership(sharedAddress, found, endpoint);
  // The users' devices have just been looked up, so let the conversation's view skip its own initial lookup. This does
  // not apply if the caller passed a device address, which may have been resolved from the store without querying the
  // Registry.
  if (others.every((party) => isUser(party) || !looksLikeDevice(party))) markLookedUp(endpoint, address);
  return sharedAddress;
}

/** Validates a list of user and agent addresses, and returns it without duplicates. */
function parseParties(members: unknown): Party[] {
  if (!Array.isArray(members))
    throw new ConclaveError("invalid-address", 'the members must be an array, such as `["user:ann"]`');
  for (const member of members)
    if (!isAgentAddress(member) && parseUserId(member) === undefined)
      throw new ConclaveError("invalid-address", `${quoteForError(member)} is neither \`user:ID\` nor \`agent:NAME\``);
  return [...new Set<Party>(members)];
}
