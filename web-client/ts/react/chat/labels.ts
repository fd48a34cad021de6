/**
 * Every string that `<Chat>` and `<ConversationList>` display, with its English default, so that an app can translate
 * them.
 */
import { isAgent } from "../../rules/addresses.js";
import type { SpoofingKind } from "../../rules/content/spoofed_text.js";
import type { PostMark } from "../../rules/display/types.js";
import type { Party } from "../../rules/types.js";
import { ConclaveError, type ErrorCode } from "../../rules/errors.js";
import { describeError } from "../../rules/util/foreign_error.js";

/**
 * The translatable strings of {@link Chat} and {@link ConversationList}. A `name` argument is a result of
 * `displayName`, and `names` is a formatted list of names, such as "Ann and Ben".
 *
 * Any release may add, rename or remove keys. TypeScript reports a key that no longer exists.
 *
 * @beta
 */
export interface ChatLabels {
  /** Returns the display name of a user or agent. Defaults to its id. Different parties must get different names. */
  readonly displayName: (party: Party) => string;
  /**
   * Returns a small label to show beside a name, or `undefined` for none. By default it labels agents, so that a user
   * cannot pose as one.
   */
  readonly nameTag: (party: Party) => string | undefined;
  /** The name shown for the current user. */
  readonly you: string;
  /** Returns the last item of a shortened list of members or files, such as "5 others". `count` is at least 2. */
  readonly others: (count: number) => string;
  /** Returns the phrase that replaces `names` in a status that concerns only witnesses, such as "the witnesses". */
  readonly witnesses: (count: number) => string;
  /** Returns the message to show for an error. Translate a `ConclaveError` by its `code`. */
  readonly error: (error: unknown) => string;
  /** The placeholder shown while posts, conversations or a picture are loading. */
  readonly loading: string;

  /** The screen reader label of the conversation list. */
  readonly conversations: string;
  /** The text shown when the conversation list is empty. */
  readonly noConversations: string;
  /** The label of the button that shows more conversations. */
  readonly moreConversations: string;
  /** Returns the label of the button above the conversation list that jumps to the invitations. */
  readonly invitations: (count: number) => string;
  /** The heading above the conversations started by strangers. */
  readonly fromStrangers: string;
  /** The label of the toggle that reveals the blocked members. */
  readonly blockedMembers: string;
  /** The label of the toggle that reveals the hidden groups. */
  readonly hiddenGroups: string;
  /** The text that screen readers announce after the number of unread posts. */
  readonly unread: string;
  /** The status in the conversation list for an invitation from a stranger. */
  readonly statusInvitation: string;
  /** The status in the conversation list for a conversation that has ended because devices were retired. */
  readonly statusEnded: string;
  /** The status in the conversation list when a post needs this device to be online again. */
  readonly statusMustBeOnline: string;
  /** The status in the conversation list when a post waits in the outbox, was refused, or could not be stored. */
  readonly statusUnsent: string;
  /**
   * The status in the conversation list that distinguishes conversations with the same people. It marks a conversation
   * in which a member has since used another device.
   */
  readonly statusPreviousDevice: string;
  /** The prefix in the conversation list for the preview of a post from a retired or suspended device. */
  readonly retiredDevicePrefix: string;
  /** The preview in the conversation list for a conversation with no posts. */
  readonly noPosts: string;

  /** The prompt shown by a chat that has no `address`. */
  readonly chooseConversation: string;
  /** The chat's title while its members are unknown, for example when the conversation is on another device. */
  readonly untitled: string;
  /** The label of the toggle in the header that reveals `witnessesCanRead`. Shown only if there are witnesses. */
  readonly whoElseCanRead: string;
  /** Returns the explanation that the named witnesses can read the posts. */
  readonly witnessesCanRead: (names: string) => string;
  /** The screen reader label of the list of posts. */
  readonly posts: string;
  /** The screen reader description of the keyboard controls in the list of posts. */
  readonly keyboardHelp: string;
  /** The text shown above a conversation's first post. */
  readonly conversationStart: string;
  /** The label of the button that loads older posts. */
  readonly showOlder: string;
  /** The label of the divider above the first unread post. */
  readonly unreadDivider: string;
  /** The label of the divider that stands in for posts that are hidden or not loaded yet. */
  readonly gapDivider: string;
  /** Returns the label of the button that scrolls to the newest post. `count` is the number of unseen posts below. */
  readonly newPosts: (count: number) => string;

  /** The status of the user's own post just after it is submitted. */
  readonly sending: string;
  /** The status of the user's own post when it is stored on this device but has still not reached the server. */
  readonly waitingToSend: string;
  /** The status of the user's own post until the server has confirmed who is signed in. */
  readonly waitingForLogin: string;
  /** The status of the user's own post while its files are being uploaded. */
  readonly uploading: string;
  /** Returns the reason shown below a post that could not be sent, or `undefined` to use `error`. */
  readonly refusal: (error: ConclaveError) => string | undefined;
  /** The note after `refusal` if the post will be tried again without the user's help. */
  readonly stillTrying: string;
  /** The reason shown below a post that cannot leave until an earlier one has been sent or removed. */
  readonly behindUnsent: string;
  /**
   * The status of an uncertified post, which the members can read but its author can still replace. Also shown when a
   * banner already explains the wait.
   */
  readonly sent: string;
  /**
   * Returns the status of a post that the named members have not yet signed or stored. With four or more members, the
   * post may not need all of them.
   */
  readonly waitingFor: (names: string) => string;
  /**
   * Returns the status of the user's own post when it is waiting for the named members, and will then need this device
   * to be online.
   */
  readonly waitingThenMustBeOnline: (names: string) => string;
  /**
   * Returns the status of another member's post that is queued behind an earlier post, and will then need its author
   * (`name`) to be online.
   */
  readonly queuedBehindPost: (name: string) => string;
  /** The status of the user's own post when it will need this device to be online once its turn comes. */
  readonly mustBeOnline: string;
  /** The status of a post that enough members have signed and stored. */
  readonly certified: string;
  /** The status of a post that will not be certified because a device is retired. */
  readonly certificationFailed: string;
  /** Returns the text in a post's expanded details that says how many members must sign. */
  readonly signaturesNeeded: (needed: number, members: number) => string;
  /** The label beside the members that have signed a post. */
  readonly signed: string;
  /** Returns the tooltip that lists the members that have signed a post. `names` is empty if there are none. */
  readonly signedBy: (names: string) => string;
  /** The label beside the members that have stored a post. */
  readonly stored: string;
  /** Returns the tooltip that lists the members that have stored a post. `names` is empty if there are none. */
  readonly storedBy: (names: string) => string;
  /** Returns the text for a post's time that is only the author's unverified claim. */
  readonly claimedTime: (time: string) => string;
  /** Formats a certified post's number. The verification report for an exported history uses the same numbering. */
  readonly postNumber: (number: number) => string;
  /**
   * Returns the text that identifies the post that a reply quotes, shown before that post's author. `number` is
   * `undefined` if the quoted post is uncertified.
   */
  readonly inReplyTo: (number: number | undefined) => string;
  /** The note shown after a truncated quotation. */
  readonly quoteShortened: string;
  /** The label of the toggle that reveals the JSON below a card rendered by the app. */
  readonly signedData: string;
  /** The label of the toggle that reveals the plain text below text formatted by the app. */
  readonly signedText: string;
  /** The text shown instead of a quotation when the quoted post is hidden, not loaded, or not above the reply. */
  readonly replyNotShown: string;
  /**
   * Returns the text of a mark: a note or warning beside a post that explains why it could be misread. `name` is the
   * author's name, or `undefined` for the user's own post. What an author had seen is only that author's claim, so do
   * not state it as fact or blame another member.
   */
  readonly mark: (mark: PostMark, name: string | undefined) => string;
  /** The warning shown when a dishonest author has put this post where the chat previously showed a different one. */
  readonly postReplaced: string;
  /** The warning shown on a post from a retired or suspended device. */
  readonly fromRetiredDevice: string;

  /** The screen reader label of the message field. */
  readonly messageField: string;
  /** The placeholder in the empty message field. */
  readonly placeholder: string;
  /** The label of the send button. */
  readonly send: string;
  /** The label of the button that opens the file picker. */
  readonly attach: string;
  /** Returns the hint that says how many files are attached, shown if there is more than one. */
  readonly attached: (count: number) => string;
  /** The overlay text shown while files are dragged over the chat. */
  readonly dropHere: string;
  /** The overlay text shown while files are dragged over a chat in which the user cannot write. */
  readonly cannotDropFiles: string;
  /**
   * Returns the message that lists the files that could not be attached. It is followed by `noFolders`, `fileSizeLimit`
   * or `fileCountLimit`.
   */
  readonly notAttached: (files: string) => string;
  /** The advice shown when the user drops or pastes a folder. */
  readonly noFolders: string;
  /** Returns the advice shown when a file is too large. `size` is the formatted limit. */
  readonly fileSizeLimit: (size: string) => string;
  /** Returns the advice shown when the user attaches too many files. `count` is the limit per post. */
  readonly fileCountLimit: (count: number) => string;
  /** The error shown when the text exceeds the limit of about 29,000 bytes. */
  readonly tooLong: string;
  /** The status of a refused post, and the text before the reason why a post could not be stored. */
  readonly notSent: string;
  /** The warning shown when it is unknown whether a post was stored. */
  readonly maybeSent: string;
  /** The label of the button that removes an attached file, an unsent post or the saved files. */
  readonly remove: string;
  /** The label of the button that saves a file attached to a post. */
  readonly download: string;
  /** The note on a file that this device has not saved. */
  readonly fileUnsaved: string;
  /** Returns the warning on a file that neither the server nor this device has. `names` are the other members. */
  readonly fileGone: (names: string) => string;
  /** The message shown instead of a picture that is gone. */
  readonly pictureGone: string;
  /** The label of the checkbox that sends the attached photos and videos unchanged. */
  readonly keepLocation: string;
  /** The hint below that checkbox while it is checked. */
  readonly locationKept: string;
  /** The hint below that checkbox while it is not checked. */
  readonly locationRemoved: string;
  /** Returns the warning that the named videos or pictures may contain a location that the chat cannot remove. */
  readonly locationNotRemoved: (files: string) => string;
  /** The label of the button that sends those files despite the warning. */
  readonly sendAnyway: string;
  /** Returns the reason shown for a post of which release 0.9.0 saved only the text and the files' names. */
  readonly uploadInterrupted: (files: string) => string;
  /**
   * Returns the line below a picture's file name. It tells the reader that the picture and its name are not the post's
   * text.
   */
  readonly pictureSize: (size: string) => string;
  /** The screen reader label of a picture that can be enlarged. It is followed by the file's name. */
  readonly enlarge: string;
  /** The caption of an enlarged picture. An animation shows only its first frame. */
  readonly enlargedPictureNote: string;
  /** The label of the button that loads a picture that was not downloaded automatically, such as a stranger's. */
  readonly showPicture: string;
  /** The message shown instead of a picture that has too many pixels. */
  readonly pictureTooLarge: string;
  /** The message shown instead of a corrupt picture, or a file that only claims to be a picture. */
  readonly invalidPicture: string;
  /** The label of the button that cancels a post, a download or an export. */
  readonly cancel: string;
  /** The label of the button that retries a failed action. */
  readonly retry: string;
  /** The label of the button that moves an unsent post back into the message field. */
  readonly edit: string;

  /** The label of the button that exports the conversation as a file that a third party can verify. */
  readonly export: string;
  /** The message shown while an export is in progress, which takes at most ten seconds. */
  readonly exporting: string;
  /** The message shown when the exported file is ready, without attachments. */
  readonly exported: string;
  /** The message shown while the attachments are being added to an export. */
  readonly collectingFiles: string;
  /** The message shown when the exported file is ready, together with its attachments. */
  readonly exportedWithFiles: string;
  /** Returns the warning that the named attachments are not in the exported file. */
  readonly filesMissing: (files: string) => string;
  /** Returns the warning that the named members were not online to confirm that the export is complete. */
  readonly exportUnconfirmed: (names: string) => string;
  /** The warning that the server has not timestamped the export. */
  readonly noTimestamp: string;
  /** The label of the server's fingerprint, which is needed to verify the export. */
  readonly fingerprint: string;
  /** The text of the link that saves the exported file. */
  readonly save: string;
  /** The text of the link that saves only the posts. */
  readonly saveWithoutFiles: string;
  /** The label of the button that deletes a conversation's attachments from this device. */
  readonly removeFiles: string;
  /** The question that precedes that deletion. */
  readonly confirmRemoveFiles: string;
  /** The message shown after that deletion. */
  readonly filesRemoved: string;
  /** The text of the link that opens the exported file in the verification page at `verifyUrl`. */
  readonly verifyExport: string;
  /** The label of the button that closes the export panel or an enlarged picture. */
  readonly close: string;

  /** The banner shown while the stored posts are being checked, before any post can be sent. */
  readonly checkingPosts: string;
  /** The banner shown when the server is unreachable or rejects the login. */
  readonly offline: string;
  /** The banner shown while the members are agreeing on their history, for example after the server was restored. */
  readonly catchingUp: string;
  /**
   * Returns the banner shown while a post is waiting for the named members. `since` is when the wait started by the
   * server's clock, if known. `enough` is the number of those members that the next step needs, if it does not need
   * them all.
   */
  readonly waitingForMembers: (names: string, since: string | undefined, enough: number | undefined) => string;
  /**
   * Returns the banner that says how many of the user's latest posts cannot be certified unless this device is online
   * again. It may be appended to the `waitingForMembers` banner.
   */
  readonly comeBackOnline: (posts: number) => string;
  /** Returns the banner shown when the named members have no storage quota left for further posts. */
  readonly memberStorageFull: (names: string) => string;
  /** The banner shown when the conversation is on another of the user's devices. */
  readonly onOtherDevice: string;
  /** The banner shown when the conversation was on another of the user's devices, which is now retired. */
  readonly onRetiredDevice: string;
  /** The banner shown when the address belongs to a group that does not include this user. */
  readonly noAccess: string;
  /** The banner shown when the address is invalid, for example because a link was truncated. */
  readonly invalidAddress: string;
  /** Returns the banner shown when the named agents are not registered with the server. */
  readonly agentsNotFound: (names: string) => string;
  /** Returns the banner shown when a post is waiting for the named members, who have since moved to other devices. */
  readonly membersSwitchedDevice: (names: string) => string;
  /** Returns the banner shown when a group continues without the named members, who have moved to other devices. */
  readonly membersLeftBehind: (names: string) => string;
  /** The label of the button that starts a new conversation with the members' current devices. */
  readonly startNewConversation: string;
  /** The banner shown when the app has ended the conversation. */
  readonly ended: string;
  /** Returns the banner shown when the conversation has ended because the named members' devices are retired. */
  readonly membersRetired: (names: string) => string;
  /**
   * Returns the banner shown when the named member's device was retired before signing its own post, which blocks all
   * later posts from being certified.
   */
  readonly certificationStopped: (names: string) => string;
  /** The banner shown when the endpoint was opened with `readOnly`. */
  readonly readOnly: string;
  /** The banner shown when this device is retired. */
  readonly deviceRetired: string;
  /** Returns the banner shown when the named members have presented a different key than before. */
  readonly changedKey: (names: string) => string;
  /** Returns the banner shown when a stranger has started the conversation. */
  readonly invitation: (name: string) => string;
  /**
   * The label before the preview of a stranger's first post, shown while the conversation is waiting to be accepted.
   */
  readonly invitationPreview: string;
  /** The sentence that follows `invitation` while the message field is hidden until the user accepts. */
  readonly acceptToReply: string;
  /** Returns the banner shown when a member uses a device that the user has not accepted. */
  readonly newDevice: (name: string) => string;
  /** The label of the button that accepts an invitation or a new device. */
  readonly accept: string;
  /** The label of the button that blocks a stranger, or the other user in a two-person conversation. */
  readonly block: string;
  /** The banner shown when the user has blocked the other member. */
  readonly blocked: string;
  /** The label of the button that unblocks the other member. */
  readonly unblock: string;
  /** The banner shown when a block keeps this device out of a group, for example after blocking its invitation. */
  readonly groupBlocked: string;
  /** The label of the button that hides a group. */
  readonly hide: string;
  /** The banner shown in a hidden group. It must say that this device keeps signing. */
  readonly groupHidden: string;
  /** The label of the button that shows a hidden group again. */
  readonly unhide: string;
  /** The banner shown when a group sends no push notifications because one of its members is blocked. */
  readonly groupMuted: string;
  /** The label of the button that resumes a muted group's push notifications. */
  readonly unmute: string;
  /** The banner shown when a member has used up its storage quota on this device. */
  readonly storageLimitReached: string;
  /** The label of the button that grants a member more storage quota. */
  readonly raiseLimit: string;
  /** The banner shown when the app has opened the conversation at an older post, so newer posts are not loaded. */
  readonly newerPostsExist: string;
  /** The label of the button that returns to the newest posts. */
  readonly showNewest: string;
  /**
   * The banner shown when uncertified posts that the chat had displayed were replaced or reordered. It stays until the
   * user's next post.
   */
  readonly postsChanged: string;
  /**
   * Returns the banner shown when a number of `posts` by the named member stay uncertified, and a reply could be
   * certified without them. It must tell the user not to set aside a post that they are answering.
   */
  readonly postsUncertified: (name: string, posts: number) => string;
  /** The label of the button that hides those posts until they are certified. */
  readonly setAside: string;
  /** The banner shown when older pages contain unread posts that the chat does not load automatically. */
  readonly olderUnreadPosts: string;
  /** The banner shown when the user has skipped past unread posts that were never on screen. */
  readonly skippedUnreadPosts: string;
  /** The label of the button that marks skipped or unloaded posts as read without viewing them. */
  readonly markRead: string;
  /**
   * The label of the button that scrolls to the unseen posts reported by the `olderUnreadPosts` or `skippedUnreadPosts`
   * banner.
   */
  readonly goToUnseen: string;
  /**
   * The banner shown when some earlier posts are missing from the timeline. It warns that a post written now will state
   * that the user had not seen them all.
   */
  readonly postsNotShown: string;
}

const RETIRED =
  "This device is retired, so it can no longer send or receive posts. Use another device, or start again on this one.";

/** User-facing messages for the error codes that can be explained without the error's own message. */
const ADVICE: Partial<Record<ErrorCode, string>> = {
  "network-unavailable": "The server cannot be reached. Try again when you are online.",
  "quota-exceeded": "This browser’s storage is full. Free up some space to continue.",
  "too-large": "The file is too large.",
  "device-retired": RETIRED,
  "newer-schema": "This page is out of date. Reload it.",
  unauthenticated: "Your login is no longer valid. Reload the page and sign in again.",
};

/** User-facing reasons why a post was not sent. */
const REFUSALS: Partial<Record<ErrorCode, string>> = {
  "credential-failed": "The server does not allow you to send this.",
  "resource-exhausted": "You have reached one of the server’s limits.",
  unauthenticated: "Your login was not valid when this was sent.",
  "unknown-agent": "A member of this conversation could not be found.",
  unimplemented: "This server does not accept files.",
  "network-unavailable": "The server could not be reached.",
};

const DISGUISES: Record<SpoofingKind, string> = {
  "hidden-text": "This post contains hidden characters, shown between ⟨ and ⟩.",
  "file-name": "A file was sent with a potentially misleading name. Check its extension before you open it.",
  "look-alike": "This post contains look-alike characters. Check names and links carefully.",
  "swapped-numbers": "The numbers in this post may not appear in the order they were written.",
  "wide-gap": "This post contains a large blank space. Make sure you read to the end.",
  "foreign-part": "This post contains data that other apps may display differently.",
  "false-file": "This post contains text that looks like an attached file but is not one.",
};

function errorText(error: unknown): string {
  return (error instanceof ConclaveError && ADVICE[error.code]) || `Something went wrong: ${describeError(error)}`;
}

function waitingText(names: string, since: string | undefined, enough: number | undefined): string {
  const wait = since === undefined ? `Waiting for ${names}.` : `Waiting for ${names} (since ${since}).`;
  if (enough === undefined) return wait;
  // The members that have already signed must still vote, so they need to be online too.
  return `${wait} Only ${enough === 1 ? "one of them needs" : `${enough} of them need`} to come back, as long as everyone else is online.`;
}

function uncertifiedText(name: string, posts: number): string {
  const [subject, them] = posts === 1 ? [`A post from ${name} is`, "it"] : [`${posts} posts from ${name} are`, "them"];
  return `${subject} still not certified. A reply will refer to ${them}, and will carry a warning in exports until that changes. If you are not answering ${them}, you can set ${them} aside, which hides ${them} until then.`;
}

function postMarkText(mark: PostMark, name: string | undefined): string {
  const isOwn = name === undefined;
  const saw = isOwn ? "You wrote this after seeing" : `${name} reports having seen`;
  const post = (number: number | undefined, otherwise: string): string =>
    number === undefined ? otherwise : `#${number}`;
  switch (mark.kind) {
    case "other-posts":
      return `${saw} posts that could not be matched to the ones shown here. This may not be a reply to the posts above.`;
    case "missing":
      return `${saw} a post that is not here. This may not be a reply to the posts above.`;
    case "crossed": {
      const hasSeveral = mark.first !== undefined && mark.first !== mark.last;
      const unseen = `${post(mark.first, "every post above")}${hasSeveral ? " and later posts" : ""}`;
      return `${name ?? "You"} may not have seen ${unseen} when writing this.`;
    }
    case "overtaking":
      return `${isOwn ? "You sent this after" : `${name} may be replying to`} ${post(mark.first, "a post")} below.`;
    case "reordered": {
      const order = mark.order.includes(undefined) ? "posts in a different order" : `#${mark.order.join(" before #")}`;
      return `${saw} ${order}.`;
    }
    case "unchecked":
      return `This page cannot check which posts ${name ?? "you"} had seen.`;
    case "no-context":
      return `This may be a reply to ${post(mark.possibleReplyTo, "an earlier post")} rather than the post above.`;
    case "stray-reply":
      return "This is a reply to a post that does not appear above it.";
    case "spoofing":
      return DISGUISES[mark.spoofing];
  }
}

/**
 * The chat's default English strings. Use them to match its wording elsewhere in your app, as in
 * `CHAT_LABELS.error(error)`.
 */
export const CHAT_LABELS: ChatLabels = {
  displayName: (party) => party.slice(party.indexOf(":") + 1),
  nameTag: (party) => (isAgent(party) ? "agent" : undefined),
  you: "You",
  others: (count) => `${count} others`,
  witnesses: (count) => (count === 1 ? "a witness" : "the witnesses"),
  error: errorText,
  loading: "Loading…",

  conversations: "Conversations",
  noConversations: "No conversations on this device yet. Conversations stay on the device where they started.",
  moreConversations: "Show more",
  invitations: (count) => (count === 1 ? "1 invitation" : `${count} invitations`),
  fromStrangers: "From strangers",
  blockedMembers: "Blocked",
  hiddenGroups: "Hidden",
  unread: "unread",
  statusInvitation: "Invitation",
  statusEnded: "Ended",
  statusMustBeOnline: "Come back to finish sending",
  statusUnsent: "Unsent post",
  statusPreviousDevice: "Previous device",
  retiredDevicePrefix: "Retired device:",
  noPosts: "No posts yet",

  chooseConversation: "Choose a conversation",
  untitled: "Conversation",
  whoElseCanRead: "Who else can read this?",
  witnessesCanRead: (names) =>
    `This conversation is witnessed by ${names}. A witness is a program that signs and stores the posts, and whoever runs it can read them and their attachments.`,
  posts: "Posts",
  keyboardHelp:
    "Press Tab to go to the newest post, the up and down arrows to move between posts, and Enter to see who has signed.",
  conversationStart:
    "The conversation starts here. Certified posts cannot be edited or deleted, and each of you can prove what was said.",
  showOlder: "Show older posts",
  unreadDivider: "New",
  gapDivider: "Some posts are not shown yet",
  newPosts: (count) => (count === 1 ? "1 new post" : `${count} new posts`),

  sending: "Sending",
  waitingToSend: "Waiting to be sent",
  waitingForLogin: "Waiting for the server to confirm your login",
  uploading: "Uploading",
  refusal: ({ code }) => REFUSALS[code],
  stillTrying: "This device will keep trying.",
  behindUnsent: "This waits for an earlier post that was not sent.",
  sent: "Sent, not certified",
  waitingFor: (names) => `Waiting for ${names}`,
  waitingThenMustBeOnline: (names) => `Waiting for ${names}. After that, you will need to be online to finish sending.`,
  queuedBehindPost: (name) => `Waiting for an earlier post to be certified, and then for ${name}`,
  mustBeOnline: "You will need to be online to finish sending",
  certified: "Certified",
  certificationFailed: "Not certified: a device that must sign it has been retired",
  signaturesNeeded: (needed, members) => `${needed} of ${members} devices must sign`,
  signed: "Signed",
  signedBy: (names) => `Signed by ${names || "nobody yet"}`,
  stored: "Stored",
  storedBy: (names) => `Stored by ${names || "nobody yet"}`,
  claimedTime: (time) => `${time} according to the author`,
  postNumber: (number) => `#${number}`,
  inReplyTo: (number) => `In reply to ${number === undefined ? "an uncertified post" : `#${number}`}`,
  quoteShortened: "This text has been shortened. Read the full post.",
  signedData: "Signed data",
  signedText: "Signed text",
  replyNotShown: "In reply to a post that is not shown",
  mark: postMarkText,
  postReplaced: "A different post was shown here earlier. Make sure you read this one.",
  fromRetiredDevice: "This came from a retired or suspended device. Someone else may have written it.",

  messageField: "Message",
  placeholder: "Write a message",
  send: "Send",
  attach: "Attach a file",
  attached: (count) => `${count} files attached`,
  dropHere: "Drop files to attach them",
  cannotDropFiles: "Files cannot be attached here",
  notAttached: (files) => `Not attached: ${files}.`,
  noFolders: "To send a folder, zip it or select the files inside it.",
  fileSizeLimit: (size) => `Each file can be up to ${size}.`,
  fileCountLimit: (count) => `You can attach up to ${count} files.`,
  tooLong: "This text is too long for one post. Send it in parts, or as a file.",
  notSent: "Not sent.",
  maybeSent: "This may have been sent. Look for it above before you send it again.",
  remove: "Remove",
  download: "Download",
  fileUnsaved: "Not saved on this device. It will expire on the server.",
  fileGone: (names) => `This file has expired on the server, and this device has no copy. ${names} may still have it.`,
  pictureGone: "This picture has expired.",
  keepLocation: "Include the location stored in photos and videos",
  locationKept: "Everyone in this conversation may see where they were taken.",
  locationRemoved: "Photos are sent without it. You can download that copy from your post.",
  locationNotRemoved: (files) => `${files} may contain a location that cannot be removed.`,
  sendAnyway: "Send anyway",
  uploadInterrupted: (files) => `The upload was interrupted. Attach ${files} again.`,
  pictureSize: (size) => `Picture · ${size}`,
  enlarge: "Enlarge",
  enlargedPictureNote: "Others may see this picture at a different size, which can hide or reveal details.",
  showPicture: "Show picture",
  pictureTooLarge: "This picture is too large to show here.",
  invalidPicture: "This file cannot be shown as a picture.",
  cancel: "Cancel",
  retry: "Try again",
  edit: "Edit",

  export: "Export",
  exporting: "Asking the others to confirm that no posts are missing…",
  exported: "Anyone can check this file. It contains the certified posts, and it is not encrypted.",
  collectingFiles: "Collecting the attachments…",
  exportedWithFiles:
    "Anyone can check this file. It contains the certified posts and their attachments, and it is not encrypted.",
  filesMissing: (files) => `These attachments could not be included: ${files}.`,
  exportUnconfirmed: (names) => `${names} did not confirm that the file includes the latest posts.`,
  noTimestamp: "The server did not timestamp the file.",
  fingerprint: "To check the file, you need this server’s fingerprint:",
  save: "Save the file",
  saveWithoutFiles: "Save without attachments",
  removeFiles: "Remove files from this device",
  confirmRemoveFiles:
    "Remove this conversation’s attachments from this device? Any that have expired on the server cannot be downloaded again.",
  filesRemoved: "The attachments have been removed from this device.",
  verifyExport: "Check it",
  close: "Close",

  checkingPosts: "Checking your stored posts. You will be able to send in a moment.",
  offline:
    "The server cannot be reached, or your login is no longer valid. Some posts may not be certified until this device is back online.",
  catchingUp:
    "The devices in this conversation are catching up with each other. New posts are on hold until they finish.",
  waitingForMembers: waitingText,
  comeBackOnline: (posts) =>
    `You will need to be online again for your last ${posts === 1 ? "post" : `${posts} posts`} to be certified. Keep this page open, or come back later on this device.`,
  memberStorageFull: (names) => `New posts are on hold until this conversation’s storage limit is raised by ${names}.`,
  onOtherDevice: "This conversation is on one of your other devices. Open it there.",
  onRetiredDevice:
    "This conversation was on a device of yours that has been retired, so you cannot read or continue it here.",
  ended: "This conversation has ended. Its posts stay on the devices that took part.",
  noAccess: "You do not have access to this conversation. The link may be meant for someone else.",
  invalidAddress: "There is no such conversation. The link may be incomplete.",
  agentsNotFound: (names) => `${names} could not be found, so posts cannot be sent yet. Check the name or the link.`,
  membersSwitchedDevice: (names) =>
    `${names} switched to a different device, which does not have this conversation. Your posts here cannot be withdrawn, and will still be delivered if the previous device is used again.`,
  membersLeftBehind: (names) =>
    `${names} switched to a different device, which does not have this conversation, and may not see new posts here.`,
  startNewConversation: "Start a new conversation",
  membersRetired: (names) =>
    `This conversation has ended because ${names} can no longer use the device they joined it on. You can still read it, or start a new one.`,
  certificationStopped: (names) =>
    `No more posts can be certified here, because a post from ${names} was still pending when their device was retired. You can still send posts, and the others can read them, but they will stay uncertified.`,
  readOnly: "This conversation is read-only here.",
  deviceRetired: `${RETIRED} You can still read and export its posts.`,
  changedKey: (names) =>
    `The key that identifies ${names} has changed. Someone else may be able to read and send posts under that name.`,
  invitation: (name) => `${name} wants to talk.`,
  invitationPreview: "Not certified:",
  acceptToReply: "Accept the invitation to reply.",
  newDevice: (name) => `${name} has a new device. Posts sent from it are hidden until you accept the device.`,
  accept: "Accept",
  block: "Block",
  blocked: "You have blocked this contact on this device.",
  unblock: "Unblock",
  groupBlocked:
    "You have blocked a member of this conversation, so this device does not show or sign its posts. Unblock them to take part.",
  hide: "Hide",
  groupHidden:
    "This conversation is hidden. This device keeps signing its posts so that the others can continue, but they do not count as seen by you.",
  unhide: "Show conversation",
  groupMuted:
    "This conversation is muted, because you have blocked one of its members. If you unmute it, their posts can notify you too.",
  unmute: "Unmute",
  storageLimitReached: "This conversation has reached its storage limit on this device, so new posts are on hold.",
  raiseLimit: "Raise limit",
  newerPostsExist: "There are newer posts.",
  showNewest: "Show newest posts",
  postsChanged:
    "Some posts above have changed, so read them again. Your next post will carry a warning, because you may be replying to posts that are no longer shown.",
  postsUncertified: uncertifiedText,
  setAside: "Set aside",
  olderUnreadPosts:
    "There are older posts that you have not seen. If you post now, others will see that you had not read them.",
  skippedUnreadPosts:
    "You have not seen some of the posts above. If you post now, others will see that you had not read them.",
  markRead: "Mark as read",
  goToUnseen: "Show them",
  postsNotShown: "Some posts above are not shown yet. If you post now, others will see that you had not read them all.",
};
