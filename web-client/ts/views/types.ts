/**
 * The public interface of a *view*, the object through which a page shows one conversation and acts in it. Apps never
 * see the implementing class, so the view's methods are documented here.
 */
import type { AttachOptions } from "../endpoint/files/files.js";
import type { ExportedHistory, ExportOptions } from "../endpoint/history/export_conversation.js";
import type { AgentAddress, Content, SentPost } from "../rules/types.js";
import type { Live } from "./live_value.js";
import type { PostRef } from "./rules/post_context.js";
import type { ConversationAddresses, ConversationSnapshot, Row } from "../conversations/rules/types.js";

/**
 * What a view does with the location that a camera stores in a photo or video.
 * @inline
 */
export type LocationChoice = "remove" | "remove-if-possible" | "keep";

/**
 * Options for sending a post from a view. `onProgress` reports the combined progress of all the files. If `signal`
 * aborts the call, nothing is stored.
 */
export interface ConversationSendOptions extends Omit<AttachOptions, "name"> {
  /** Files to upload and attach, up to 25 MiB each. A `File` is attached under its own name. */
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
  /** The row that this post replies to. */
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
  /** @internal Called and awaited just before the post is stored. If it rejects, so does the send. */
  readonly beforeStoring?: (() => Promise<void>) | undefined;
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
   * Sends a post, together with its time and a record of the posts that its author was shown. Resolves once the post is
   * stored, after which it is sent exactly once, even after a crash. Storing works offline, **except for a
   * conversation's first post**, or behind an earlier post whose files are not uploaded yet.
   *
   * Wait for the view to load before sending. Until then no row counts as shown, so an export marks the post as written
   * without seeing the earlier posts.
   *
   * In a newly opened view, the call first waits up to three seconds for the members' devices to be looked up. Later
   * sends do not wait for a lookup, so a post can be stored for a device that has since been retired. If that
   * retirement has ended the conversation, the post's row becomes `failed`.
   *
   * A post with files is stored once they are uploaded. While offline, the call waits for the network to return, unless
   * `signal` aborts it. Until then the post has no row. It keeps its place, so all of this tab's later posts in the
   * conversation wait for its upload. Reloading the page loses any post that is not yet stored, so the browser asks the
   * user to confirm first.
   *
   * In a script, call `Endpoint.settled` before closing the endpoint, so that the posts are actually sent.
   *
   * @throws the errors of `Endpoint.send` and `Endpoint.attach`, `location-not-removed`, `module-unavailable`,
   *   `not-a-member` and `user-not-in-group`. If the conversation has ended, the code is `certification-unavailable` or
   *   `device-retired`. The code is also `certification-unavailable` while `invitation.isWaiting` is set, so call
   *   `accept` first. It is `blocked` while `isHidden` is set. Nothing is stored when the call fails, so keep the text
   *   in the input field.
   */
  send(content: string | Content, options?: ConversationSendOptions): Promise<SentPost>;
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
