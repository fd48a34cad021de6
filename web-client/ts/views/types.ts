/**
 * The public interface of a *view*, the object through which a page shows one conversation and acts in it. Apps never
 * see the implementing class, so the view's methods are documented here.
 */
import type { AttachOptions } from "../endpoint/files/files.js";
import type { ExportedHistory, ExportOptions } from "../endpoint/history/export_conversation.js";
import type { AgentAddress, Content } from "../rules/types.js";
import type { ValueEntry } from "../owner/key_value_row_store.js";
import type { Live } from "./live_value.js";
import type { PostRef } from "./rules/post_context.js";
import type { ConversationAddresses, ConversationSnapshot, Row } from "../conversations/rules/types.js";

/**
 * What a view does with the location that a camera stores in a photo or video.
 * @inline
 */
export type LocationChoice = "remove" | "remove-if-possible" | "keep";

/** A post that a view has stored. */
export interface QueuedPost {
  /** The post's id, which its row has too. */
  readonly postId: string;
  /** The post's hash, or `undefined` if the post is still in the outbox. */
  readonly hash: string | undefined;
}

/**
 * Options for sending a post from a view. `onProgress` reports how much of the files has been encrypted and stored, and
 * the post's row reports their upload. If `signal` aborts the call, nothing is stored.
 */
export interface ConversationSendOptions extends Omit<AttachOptions, "name"> {
  /** Files to attach, up to 25 MiB each. A `File` is attached under its own name. */
  readonly files?: Iterable<Blob> | ArrayLike<Blob> | undefined;
  /**
   * What to do with the location that a camera may have stored in the files.
   *
   * - `remove`, the default, removes it from JPEG, HEIC, PNG, WebP and AVIF pictures, without changing their pixels,
   *   orientation or time. For a video, or a picture that cannot be cleaned, the call fails with
   *   `location-not-removed`.
   * - `remove-if-possible` sends such files unchanged instead. Pass it once the user has confirmed that.
   * - `keep` sends every file unchanged.
   *
   * The post proves the copy that was sent, not the original. To save that copy, pass one of the row's `files` to
   * `Endpoint.download`.
   */
  readonly location?: LocationChoice | undefined;
  /** The row that this post replies to. It must have left the outbox, and must not have been set aside. */
  readonly replyTo?: Row | undefined;
  /**
   * The rows that the author was shown. Defaults to all rows of the latest snapshot from `get`, `load` or `subscribe`,
   * so set it if your UI hides some rows.
   */
  readonly shown?: readonly Row[] | undefined;
  /**
   * @internal For a restored draft, the last certified post that the author had been shown when they started typing.
   *   Later rows in `shown` are ignored. See `PostContextInputs.reachedUpTo`.
   */
  readonly reachedUpTo?: PostRef | undefined;
  /**
   * @internal Must call `commit` with the draft to write together with the post. With this option, `send` resolves as
   *   soon as the post is in the outbox.
   */
  readonly commitWithDraft?: (<T>(commit: (draft?: ValueEntry) => Promise<T>) => Promise<T>) | undefined;
}

/** Options for listing conversations. */
export interface ConversationsOptions {
  /**
   * The maximum number of conversations to list, newest first. The limit applies separately to conversations from
   * strangers, which follow the rest. If either section reaches the limit, there may be more: raise the limit to show
   * them.
   */
  readonly limit?: number | undefined;
}

/**
 * The actions that a user can take in a conversation. The functions do not depend on `this`, so they can be
 * destructured.
 */
export interface ConversationActions {
  /**
   * Sends a post, together with its time and a record of the posts that its author was shown. Resolves once the post
   * and its encrypted files are stored, which needs no network. The post then has a row in every tab, and is sent
   * exactly once and in order, even after a crash.
   *
   * Wait for the view to load before sending. Until then no row counts as shown, so an export marks the post as written
   * without seeing the earlier posts.
   *
   * A post waits in the {@link Row.outbox | outbox} until its members have been looked up and its files uploaded. While
   * online, the call waits up to five seconds for the lookups, and fails if they rule the post out. A post that is
   * refused later becomes a `failed` row, and **holds back the conversation's later posts** until you call
   * `retryUnsent` or `removeUnsent`.
   *
   * In a script, call `Endpoint.settled` before closing the endpoint, so that the posts are actually sent.
   *
   * @throws the errors of `Endpoint.send`, `too-large`, `quota-exceeded`, `location-not-removed`,
   *   `not-a-member` and `user-not-in-group`. If the conversation has ended, the code is `certification-unavailable` or
   *   `device-retired`. The code is also `certification-unavailable` while `invitation.isWaiting` is set, so call
   *   `accept` first. It is `blocked` while `isHidden` is set. Nothing is stored when the call fails, so keep the text
   *   in the input field.
   */
  send(content: string | Content, options?: ConversationSendOptions): Promise<QueuedPost>;
  /**
   * Tries again now to send a post that is in the outbox.
   *
   * @throws {@link client!ConclaveError ConclaveError} `not-found` if it has left the outbox, or is `interrupted`.
   */
  retryUnsent(row: Row): Promise<void>;
  /**
   * Deletes a post that is in the outbox, together with its files. No other member has seen it.
   *
   * @throws {@link client!ConclaveError ConclaveError} `not-found` if it has left the outbox, and will be sent.
   */
  removeUnsent(row: Row): Promise<void>;
  /**
   * Deletes the files of this conversation's certified posts from this device, unless another conversation has them
   * too. They are not fetched again unless you download them, which works only until the deployment deletes them.
   */
  removeFiles(): Promise<void>;
  /**
   * Marks the `shown` rows as read, in every tab. `shown` defaults to the rows of the latest snapshot from `get`,
   * `load` or `subscribe`. The posts' deliveries are acknowledged, so `Endpoint.messages` no longer returns them. If a
   * post is being certified, the call waits for it for up to a second, although the views already show it as read.
   *
   * A post that is marked as read counts as having been shown to the user. Unread posts in pages that are not loaded
   * stay unread, so while `gap` is `unread`, offer `loadOlder`.
   *
   * @throws {@link client!ConclaveError ConclaveError} `invalid-options` if `shown` is neither an array of rows nor an
   *   event. An event is ignored, so that the method can be a click handler.
   */
  markRead(shown?: readonly Row[]): Promise<void>;
  /**
   * Sets aside another member's uncertified post, in every tab of this device. It then has no row, is not unread, and
   * is not cited by the user's later posts, which would have a warning in exports for as long as it stays uncertified.
   * If it is certified after all, it returns as an unread row. A different text under the same id is a new post.
   *
   * **Call it only when the user asks,** because a "yes" to a post that is set aside appears to answer an earlier one.
   *
   * @throws {@link client!ConclaveError ConclaveError} `invalid-options` for a post by this device, and `not-found` if
   *   the post is certified, has been replaced, or is below a `loading` gap.
   */
  setAside(row: Row): Promise<void>;
  /** Loads up to 50 older rows, if `hasOlder` is set. */
  loadOlder(): Promise<void>;
  /** Loads up to 50 newer rows, if `hasNewer` is set. */
  loadNewer(): Promise<void>;
  /**
   * Replaces the loaded rows with the page around the row that has this `key`. Without a key, returns to the newest
   * rows, as `send` also does.
   *
   * @throws {@link client!ConclaveError ConclaveError} `not-found` if the conversation has no such row.
   */
  openAt(key?: string): Promise<void>;
  /**
   * Iterates over all rows from newest to oldest, for example to search them. Does not affect the rows that the view
   * shows.
   */
  scan(): AsyncIterableIterator<Row>;
  /**
   * Exports the certified posts as a file that `checkFile` can verify. Works like `Endpoint.export`, but by default
   * asks the other members to confirm the end of the history. If any of them is offline, the file's report is grey (end
   * unconfirmed) instead of green. In a two-member conversation, a blocked member is not asked.
   *
   * @throws the errors of `Endpoint.export`.
   */
  export(options?: ExportOptions): Promise<ExportedHistory>;
  /**
   * Accepts the invitation, grants more storage if a member has used up its quota, or unblocks the other member,
   * whichever applies.
   */
  accept(): Promise<void>;
  /**
   * Accepts a member whose `device` is `unaccepted`, which reveals its posts. Devices need accepting only with
   * `newDevices: "ask"`.
   */
  acceptDevice(device: AgentAddress): Promise<void>;
  /**
   * Blocks the other member of a two-member conversation or, in a larger group, the stranger who sent the invitation.
   * That invitation is then hidden, and this device signs no more of its posts. Groups that the user has joined
   * continue, and still show the blocked member's posts.
   *
   * @throws {@link client!ConclaveError ConclaveError} `invalid-address` if there is nobody to block.
   */
  block(): Promise<void>;
  /**
   * Hides a group on this device: it moves to the list's `hidden` entries, and causes no push or notification. Members
   * cannot leave a group, so the device still signs its posts whenever the app is open. They stay unread, and never
   * count as shown to the user.
   *
   * @throws {@link client!ConclaveError ConclaveError} `invalid-address` for a two-member conversation, and `not-found`
   *   if the group has not started.
   */
  hide(): Promise<void>;
  /** Shows a hidden group again. Does nothing if the user has not hidden it. */
  unhide(): Promise<void>;
  /**
   * Resumes a muted group's Web Push on this device, until the group is hidden. Its blocked members stay blocked: their
   * posts cause a push too, but the notification never shows their text. Does nothing while the group is hidden.
   *
   * @throws the errors of `hide`.
   */
  unmute(): Promise<void>;
}

/** A live view of one certified conversation: its rows, and the actions that a user can take in it. */
export interface ConversationView extends Live<ConversationSnapshot>, ConversationAddresses, ConversationActions {}
