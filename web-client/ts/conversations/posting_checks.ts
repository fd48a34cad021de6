/** Checks whether this device can take part in a conversation, and post to it. */
import { canonicalAddress, looksLikeDevice } from "../rules/addresses.js";
import { isHiddenState } from "../rules/group_states.js";
import type { Address } from "../rules/types.js";
import type { OwnedStore } from "../store/owned_store.js";
import type { UserRegistry } from "../users/user_registry.js";
import { checkCanPost, checkMembership, groupOmitsViewer, type StoredMemberInfo } from "./rules/membership.js";
import type { ConversationStatus } from "./rules/served.js";
import type { ViewServer } from "./view_server.js";

interface CheckContext {
  readonly store: OwnedStore;
  readonly registry: UserRegistry;
  readonly views: () => ViewServer;
}

/** Returns whether a member is a device whose user the Registry has not identified. */
const isUnidentifiedDevice = ({ agent, user, device }: StoredMemberInfo): boolean =>
  looksLikeDevice(agent) && user === undefined && device !== "retired";

/**
 * Returns the status of the conversation at `rawAddress`, the address as the app passed it.
 *
 * @throws the errors of `checkMembership`, or of any lookup that it needs.
 */
export async function loadMemberStatus(
  { store, registry, views }: CheckContext,
  rawAddress: Address,
): Promise<ConversationStatus> {
  const { user } = store;
  const status = await (await views().verified).loader.loadStatus(canonicalAddress(rawAddress, store.address));
  const identifyIfOwn = async (member: StoredMemberInfo): Promise<StoredMemberInfo> =>
    isUnidentifiedDevice(member) && user && (await registry.isDeviceOf(user, member.agent))
      ? { ...member, user }
      : member;
  // Fetch agent cards (the Registry's signed records of devices) only when necessary, so that a conversation that has
  // already started works offline.
  const needsCards = groupOmitsViewer(rawAddress, store) || status.total === 0;
  const members = needsCards ? await Promise.all(status.members.map(identifyIfOwn)) : status.members;
  checkMembership(rawAddress, members, store);
  return { ...status, members };
}

/** Like `loadMemberStatus`, but also throws the errors of `checkCanPost`. */
export async function loadPostingStatus(context: CheckContext, address: Address): Promise<ConversationStatus> {
  const status = await loadMemberStatus(context, address);
  checkCanPost(status, context.store.address);
  return status;
}

/** Throws the errors of `loadPostingStatus` that the store can tell without the network. */
export async function checkStoredStatus({ store, views }: CheckContext, address: Address): Promise<void> {
  const { catalog } = (await views().verified).loader;
  const [{ invitations, groups }, members] = await Promise.all([
    catalog.get(),
    views().members.storedMembersOf(address),
  ]);
  checkMembership(address, members, store);
  const total = catalog.posts.get(address) ?? 0;
  const isHidden = isHiddenState(groups.get(address));
  checkCanPost({ members, total, isHidden, invitation: invitations.get(address) }, store.address);
}
