/** Decides whether a chat may accept an invitation that the app expects without asking the user. Does no I/O. */
import type { ConversationStatus } from "../../../conversations/rules/served.js";
import type { ConversationWarnings } from "./notice_banners.js";

/** The facts that both a view's snapshot and the store's latest status provide. */
type InvitationFacts = Pick<ConversationStatus, "members" | "isBlocked" | "isHidden"> & {
  readonly invitation: object | undefined;
};

/**
 * Returns whether there is an invitation, and nothing about it needs the user's judgement. The app vouches for who the
 * members are, but not for their keys or devices, and it cannot overrule the user.
 */
export function canAcceptUnasked(
  { invitation, members, isBlocked, isHidden }: InvitationFacts,
  { changedKeys, isReadOnly }: ConversationWarnings,
): boolean {
  const areMembersTrusted = changedKeys.length === 0 && members.every(({ device }) => device === "ok");
  return invitation !== undefined && !isBlocked && !isHidden && !isReadOnly && areMembersTrusted;
}
