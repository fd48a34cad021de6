/**
 * Decides which banners (`Notice`s) a chat shows above its message field, and whether the user can write. A
 * conversation can be offline, blocked, ended or on another device, and the user needs to know which. Does no I/O.
 */
import { hasCode } from "../../../rules/errors.js";
import type { EndpointState } from "../../../rules/events.js";
import type { Address, AgentAddress, Party } from "../../../rules/types.js";
import { membersOf } from "../../../conversations/rules/address.js";
import { distinctParties, isOnRetiredDevice, partyOfMember } from "../../../conversations/rules/membership.js";
import { isStuckOnRetiredAuthor } from "../../../conversations/rules/posts_needing_author.js";
import type { ConversationInvitation, ConversationSnapshot, Row } from "../../../conversations/rules/types.js";
import { areSameParties, type PendingPostBannerInfo, membersStillNeeded } from "./post_status.js";
import { membersCausingWait } from "./witnesses.js";

/** Conditions affecting a conversation that come from the endpoint's state rather than from the conversation's view. */
export interface ConversationWarnings {
  /** The members whose name has been seen with a second, different key. */
  readonly changedKeys: readonly AgentAddress[];
  /** The members that have no storage quota left for further posts. */
  readonly fullMembers: readonly AgentAddress[];
  /** Whether the conversation is in recovery, during which it accepts no posts. */
  readonly isPaused: boolean;
  readonly isReadOnly: boolean;
}

export function conversationWarnings(state: EndpointState, address: Address, own: AgentAddress): ConversationWarnings {
  const members = membersOf(address, own);
  return {
    changedKeys: state.keyChanges.map((change) => change.address).filter((agent) => members.includes(agent)),
    fullMembers: state.quotas.flatMap((one) =>
      one.kind === "member-full" && one.address === address ? one.member : [],
    ),
    isPaused: state.conversations.some((one) => one.address === address),
    isReadOnly: state.connection.reason === "read-only",
  };
}

/** The progress of accepting an expected invitation: still `pending`, or the error with which it has failed. */
export type Acceptance = "pending" | Error;

export interface ChatState {
  /** This device's address, or `undefined` until it is known. */
  readonly own: AgentAddress | undefined;
  readonly view: ConversationSnapshot;
  readonly warnings: ConversationWarnings;
  readonly connection: {
    readonly status: "opening" | "connecting" | "online" | "offline" | "retired" | "failed";
    readonly error: Error | undefined;
  };
  readonly witnesses: readonly Party[];
  /** Set while there is an invitation that the chat accepts without asking the user. */
  readonly acceptance: Acceptance | undefined;
  readonly isEndedByApp: boolean;
  /** Whether the chat is still loading older pages that contain unread posts. */
  readonly isLoadingUnread: boolean;
  /**
   * The number of the user's posts that need this device to be online again. It is 0 until one of this device's
   * posts is overdue.
   */
  readonly postsNeedingYou: number;
  /** The result of `findStalledPosts`, or none until the first of those posts has been stalled for a while. */
  readonly stalledPosts: readonly Row[];
  /** Set if the user has skipped past unread rows without seeing them, or if older pages contain unread posts. */
  readonly missed: { readonly canDismiss: boolean } | undefined;
}

/**
 * A banner shown above the message field. Each `kind` except `error` is also the key of the banner's text in
 * `ChatLabels`.
 */
export type Notice =
  | { readonly kind: "error"; readonly error: Error; readonly canRetry: boolean }
  | {
      readonly kind:
        | "onOtherDevice"
        | "onRetiredDevice"
        | "noAccess"
        | "invalidAddress"
        | "deviceRetired"
        | "ended"
        | "readOnly"
        | "blocked"
        | "groupBlocked"
        | "groupHidden"
        | "groupMuted"
        | "storageLimitReached"
        | "newerPostsExist"
        | "postsChanged"
        | "postsNotShown"
        | "checkingPosts"
        | "offline"
        | "catchingUp";
    }
  | { readonly kind: "olderUnreadPosts" | "skippedUnreadPosts"; readonly canDismiss: boolean }
  | ({ readonly kind: "invitation" } & ConversationInvitation)
  | { readonly kind: "newDevice"; readonly from: Party; readonly device: AgentAddress }
  | {
      readonly kind: "waitingForMembers";
      readonly members: readonly Party[];
      readonly since: number | undefined;
      readonly enough: number | undefined;
      /**
       * The number of the user's posts that need this device to be online again. This replaces a separate
       * `comeBackOnline` banner.
       */
      readonly posts: number;
    }
  | { readonly kind: "postsUncertified"; readonly from: Party; readonly rows: readonly Row[] }
  | { readonly kind: "comeBackOnline"; readonly posts: number }
  | {
      readonly kind:
        | "changedKey"
        | "memberStorageFull"
        | "membersRetired"
        | "certificationStopped"
        | "membersSwitchedDevice"
        | "membersLeftBehind"
        | "agentsNotFound";
      readonly members: readonly Party[];
    };

/** Returns the banner for a permanent state, such as an ended conversation, or `undefined` if none applies. */
function permanentNotice({ own, view, warnings, connection, isEndedByApp }: ChatState): Notice | undefined {
  if (connection.status === "retired") return { kind: "deviceRetired" };
  if (hasCode(view.error, "not-a-member") && !isEndedByApp)
    return { kind: isOnRetiredDevice(view.members, own) ? "onRetiredDevice" : "onOtherDevice" };
  if (hasCode(view.error, "user-not-in-group")) return { kind: "noAccess" };
  // Use a fixed text, because the error's message quotes the address, which anyone can put in a link.
  if (hasCode(view.error, "invalid-address")) return { kind: "invalidAddress" };
  if (isEndedByApp) return { kind: "ended" };
  if (view.isEnded)
    return {
      kind: "membersRetired",
      members: distinctParties(view.members.filter(({ device }) => device === "retired")),
    };
  return warnings.isReadOnly ? { kind: "readOnly" } : undefined;
}

/**
 * Returns the banner for a conversation that is stuck behind a post that a retired device proposed but never signed.
 * The message field stays available, because the other members can still read new posts, and a witness (an
 * always-online program that is a member) can record when the backend received them. Otherwise a member could stop the
 * user from cancelling a deal by retiring a device.
 *
 * This uses the member's `isAwaited` flag, which has a grace period. `isStuckOnRetiredAuthor` would trigger too early,
 * because the retired device's signature may still be in flight.
 */
function certificationStoppedNotice({ members }: ConversationSnapshot): Notice | undefined {
  const retired = distinctParties(members.filter(({ isAwaited, device }) => isAwaited && device === "retired"));
  return retired.length > 0 ? { kind: "certificationStopped", members: retired } : undefined;
}

/**
 * Returns whether no post can be certified here, however long the user waits. In that case, no row may be shown as
 * waiting.
 */
export function isPermanentlyClosed(facts: ChatState): boolean {
  const { rows, members, isBlocked } = facts.view;
  return permanentNotice(facts) !== undefined || isBlocked || isStuckOnRetiredAuthor(rows, members);
}

/**
 * Returns the number of posts for which the user is asked to bring this device online again. It is 0 while the server
 * is unreachable, because another banner covers that case.
 */
function countPostsNeedingDevice(facts: ChatState): number {
  const { status } = facts.connection;
  const isExplained = status !== "online" && status !== "connecting";
  return isExplained || isPermanentlyClosed(facts) ? 0 : facts.postsNeedingYou;
}

const pendingMembers = ({ members }: ConversationSnapshot): Party[] =>
  distinctParties(members.filter(({ isAwaited }) => isAwaited));

/** Returns the banner that names the members that the conversation is waiting for, if there are any. */
function waitingForMembersNotice({ view, witnesses }: ChatState): Notice | undefined {
  const awaited = pendingMembers(view);
  if (awaited.length === 0) return undefined;
  const proposed = view.rows.find(({ author, progress }) => progress?.signedBy.includes(author))?.progress;
  const needed = membersStillNeeded(proposed, awaited.length);
  const members = membersCausingWait(awaited, witnesses, needed);
  const enough = needed < members.length ? needed : undefined;
  return { kind: "waitingForMembers", members, since: view.waitingSince, enough, posts: 0 };
}

/**
 * Returns the banner that explains why posts are not being certified right now. Only the first cause found is reported,
 * because it also explains the later ones: being offline, for example, explains a wait for other members.
 */
function waitNotice(facts: ChatState): Notice | undefined {
  const { view, warnings, connection } = facts;
  const { status } = connection;
  if (status === "opening") return { kind: "checkingPosts" };
  if (status === "offline") return { kind: "offline" };
  const full = distinctParties(view.members.filter(({ agent }) => warnings.fullMembers.includes(agent)));
  if (full.length > 0) return { kind: "memberStorageFull", members: full };
  return waitingForMembersNotice(facts) ?? (warnings.isPaused ? { kind: "catchingUp" } : undefined);
}

/**
 * Returns the banner about members who have moved to another device. `isHoldingUp` is whether a post is reported as
 * waiting for one of them. A new conversation is offered only once the user has accepted the new device, because it may
 * belong to a thief.
 */
function deviceChangeNotices({ members, invitation }: ConversationSnapshot, isHoldingUp: boolean): Notice[] {
  const devices = members.flatMap(({ movedTo, isAwaited }) => (movedTo && (isHoldingUp || !isAwaited) ? movedTo : []));
  if (devices.length === 0 || invitation !== undefined) return [];
  const unaccepted = devices.find(({ isAccepted }) => !isAccepted);
  if (unaccepted !== undefined) return [{ kind: "newDevice", from: unaccepted.user, device: unaccepted.agent }];
  const users = [...new Set(devices.map(({ user }) => user))];
  return [{ kind: isHoldingUp ? "membersSwitchedDevice" : "membersLeftBehind", members: users }];
}

/**
 * Returns the banner for the `cause` of a wait, together with advice on what the user can do, followed by any banner
 * about members who have moved. `waitingForMembers` and `comeBackOnline` are merged into a single banner.
 */
function waitNoticesWithAdvice(cause: Notice | undefined, facts: ChatState): Notice[] {
  const { view } = facts;
  const posts = countPostsNeedingDevice(facts);
  if (cause?.kind === "waitingForMembers") {
    const isHoldingUp = view.members.some(({ movedTo, isAwaited }) => movedTo && isAwaited);
    const moves = deviceChangeNotices(view, isHoldingUp);
    // Keeping this page open does not help while an awaited member is on another device.
    return [isHoldingUp && moves.length > 0 ? cause : { ...cause, posts }, ...moves];
  }
  const causes = cause === undefined ? [] : [cause];
  const advice: Notice[] = posts > 0 ? [{ kind: "comeBackOnline", posts }] : [];
  return [...causes, ...advice, ...deviceChangeNotices(view, false)];
}

/** Returns the banner for a conversation that the user has blocked or hidden, or `undefined` for any other. */
function dismissalNotice({ isBlocked, isHidden, members }: ConversationSnapshot): Notice | undefined {
  if (isBlocked) return { kind: members.length > 2 ? "groupBlocked" : "blocked" };
  return isHidden ? { kind: "groupHidden" } : undefined;
}

/**
 * Returns the banners that ask the user for a decision: to accept an invitation, to allow more storage or to unmute.
 */
function noticesNeedingDecision({ view: { invitation, isFull, isMuted }, acceptance }: ChatState): Notice[] {
  if (acceptance === "pending") return [];
  if (invitation !== undefined) return [{ kind: "invitation", ...invitation }];
  if (isFull) return [{ kind: "storageLimitReached" }];
  return isMuted ? [{ kind: "groupMuted" }] : [];
}

/**
 * Returns the banners that tell the user that their next post would be shown with a caveat, such as that they had not
 * seen some earlier posts. The user must learn this before writing.
 */
function nextPostWarnings(facts: ChatState): Notice[] {
  if (composerMode(facts) !== "open") return [];
  const { changedRows, gap } = facts.view;
  if (changedRows.length > 0) return [{ kind: "postsChanged" }];
  if (gap === "unread") return [{ kind: "olderUnreadPosts", canDismiss: facts.missed?.canDismiss ?? false }];
  const missed: Notice[] = facts.missed ? [{ kind: "skippedUnreadPosts", ...facts.missed }] : [];
  return gap === undefined ? missed : [{ kind: "postsNotShown" }, ...missed];
}

/** Returns the banner that offers to set aside another member's stalled posts, if a reply could still be certified. */
function stalledPostNotices(facts: ChatState): Notice[] {
  const { stalledPosts: rows } = facts;
  if (rows[0] === undefined || composerMode(facts) !== "open" || isPermanentlyClosed(facts)) return [];
  return [{ kind: "postsUncertified", from: rows[0].from, rows }];
}

/** Returns the banners to show in a chat, most urgent first. */
export function selectNotices(facts: ChatState): Notice[] {
  const { view, warnings, connection, acceptance } = facts;
  const notices: Notice[] = [];
  const changed = distinctParties(view.members.filter(({ agent }) => warnings.changedKeys.includes(agent)));
  if (changed.length > 0) notices.push({ kind: "changedKey", members: changed });
  const error = [view.error, connection.error, acceptance === "pending" ? undefined : acceptance].find(
    (one) => one && !hasCode(one, "not-a-member", "user-not-in-group", "invalid-address", "device-retired"),
  );
  if (error !== undefined) notices.push({ kind: "error", error, canRetry: connection.status === "failed" });
  if (view.hasNewer) notices.push({ kind: "newerPostsExist" });
  // Unaccepted devices have their posts hidden, so report them even after the conversation has ended.
  for (const member of view.members)
    if (member.device === "unaccepted")
      notices.push({ kind: "newDevice", from: partyOfMember(member), device: member.agent });

  const final = permanentNotice(facts);
  const dismissal = dismissalNotice(view);
  if (final !== undefined) {
    // A block also applies to the user's other conversations, and a hidden group's posts may be evidence, so both can
    // be undone even after the conversation has ended.
    const canUndo = !warnings.isReadOnly && (connection.status !== "retired" || !view.isBlocked);
    return dismissal && canUndo ? [...notices, final, dismissal] : [...notices, final];
  }
  // A hidden group stops signing when a member's quota is used up, so the user must still be able to raise the limit.
  if (dismissal !== undefined) return [...notices, dismissal, ...(view.isBlocked ? [] : noticesNeedingDecision(facts))];
  // The message field stays available, because each send queries the Registry again.
  if (view.unregistered.length > 0) notices.push({ kind: "agentsNotFound", members: view.unregistered });
  const asked = noticesNeedingDecision(facts);
  const isExplained = error !== undefined || view.isLoading || view.isFull;
  const cause = certificationStoppedNotice(view) ?? (isExplained ? undefined : waitNotice(facts));
  notices.push(...nextPostWarnings(facts), ...stalledPostNotices(facts));
  return [...notices, ...asked, ...waitNoticesWithAdvice(cause, facts)];
}

/** Returns what the banners already say about pending posts, so that the rows do not repeat it. */
export function pendingNoticeInfo(notices: readonly Notice[], view: ConversationSnapshot): PendingPostBannerInfo {
  return {
    namesAwaited: notices.some(
      (one) =>
        one.kind === "waitingForMembers" ||
        (one.kind === "memberStorageFull" && areSameParties(one.members, pendingMembers(view))),
    ),
    asksToComeBack: notices.some((one) => "posts" in one && one.posts > 0),
  };
}

const showsInvitation = ({ view, acceptance }: ChatState): boolean =>
  view.invitation !== undefined && acceptance !== "pending";

/**
 * Returns whether the header shows a button to block the other user in a two-person conversation. An invitation has its
 * own block button.
 */
export function shouldOfferBlock(facts: ChatState): boolean {
  const { members, isBlocked } = facts.view;
  const areTwoPeople = members.length === 2 && members.every(({ user }) => user !== undefined);
  return areTwoPeople && !isBlocked && !showsInvitation(facts) && permanentNotice(facts) === undefined;
}

/** Returns whether the header shows a button to hide a group. An invitation is hidden by blocking it instead. */
export function shouldOfferHide(facts: ChatState): boolean {
  const { view, warnings } = facts;
  const isJoined = view.members.length > 2 && view.rows.length > 0 && !showsInvitation(facts);
  return isJoined && !warnings.isReadOnly && dismissalNotice(view) === undefined;
}

/**
 * Whether the user can write and send in a chat.
 *
 * - `open`: the user can write and send.
 * - `early`: the user can write but not yet send, because a reload would lose the post, or because the post would state
 *   that the user had not seen the posts that are still loading.
 * - `closed`: no post can be sent, or it would follow rows that the user has not seen.
 */
export type ComposerMode = "open" | "early" | "closed";

export function composerMode(facts: ChatState): ComposerMode {
  const { view, connection } = facts;
  const isUnusable = connection.status === "failed" || (view.error !== undefined && !view.error.retryable);
  if (isUnusable || permanentNotice(facts) || dismissalNotice(view) || view.hasNewer) return "closed";
  if (view.invitation?.isWaiting) return showsInvitation(facts) ? "closed" : "early";
  return view.isLoading || facts.isLoadingUnread || connection.status === "opening" ? "early" : "open";
}
