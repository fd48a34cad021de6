/** The public interface of a chat thread and its actions. `rules/threads/types.ts` has the types of its state. */
import type { AttachOptions } from "../../endpoint/index.js";
import type { Row, ThreadAddress, ThreadState } from "../../rules/threads/types.js";
import type { AgentAddress, Content } from "../../rules/types.js";
import type { ExportedThread } from "../messages/exporter.js";
import type { Live } from "./live.js";

/** How to send in a thread. `signal` and `onProgress` apply to the upload of each file. */
export interface ThreadSendOptions extends Omit<AttachOptions, "name"> {
  /** Files to upload and attach, each of up to 25 MiB. A `File` gives its name. */
  readonly files?: Iterable<Blob> | ArrayLike<Blob> | undefined;
  /** The row that this message answers. */
  readonly replyTo?: Row | undefined;
  /** The rows that the author was shown. The default is those that `get`, `load` or `subscribe` gave last. */
  readonly shown?: readonly Row[] | undefined;
}

/** How to export a thread. */
export interface ThreadExportOptions {
  /** Milliseconds to wait for the members: 0 to 240,000, by default 10,000. A reader takes a confirmation as old after five minutes. */
  readonly within?: number | undefined;
  readonly signal?: AbortSignal | undefined;
}

/** Which threads to list. */
export interface ThreadsOptions {
  /** Lists only this many, the newest. Raise it to show more: there may be more if the list is this long. */
  readonly limit?: number | undefined;
}

/** What a person can do in a thread. The functions need no `this`. */
export interface ThreadActions {
  /**
   * Signs and sends a message of up to 24 KiB, with its time and what its author was shown. Resolves when the message is stored, which needs
   * no network. From then on it is sent once, also after a crash. If it is refused, for example for an unknown agent, its row is `failed`.
   *
   * A message with files is stored when they are uploaded. Until then it has no row, and a reload loses it. Later messages do not
   * wait for it.
   *
   * At most 256 messages can wait for one member, and 4,096 for all together. In a script, call `Endpoint.settled` before you
   * close the endpoint, so that the messages have left.
   *
   * @throws {@link client!ConclaveError ConclaveError} if the message is invalid, an upload fails, too many messages wait, the thread
   * has ended, or this device is retired. The message then has no row.
   */
  send(content: string | Content, options?: ThreadSendOptions): Promise<void>;
  /**
   * Marks the `shown` rows and the pages before them as read, in every tab. It acknowledges their deliveries, so `Endpoint.messages`
   * no longer returns them. The default is the rows that `get`, `load` or `subscribe` gave last.
   */
  markRead(shown?: readonly Row[]): Promise<void>;
  /** Adds about 50 older rows. */
  loadOlder(): Promise<void>;
  /** Adds about 50 newer rows, while `hasNewer` is set. */
  loadNewer(): Promise<void>;
  /**
   * Shows the rows around the one with this `key`, in place of the others. Without a key, it shows the newest rows again, and so does
   * `send`. For a plain post, it loads all rows from that one on.
   *
   * @throws {@link client!ConclaveError ConclaveError} `not-found` if this device has no such row.
   */
  openAt(key?: string): Promise<void>;
  /** Iterates over all rows that this device has, about from the newest to the oldest, for a search. It does not change what is shown. */
  scan(): AsyncIterableIterator<Row>;
  /**
   * Sends the old messages, with the keys of their files, to a device in `historyRequests`. For a device of the own user, it sends all
   * threads. Resolves when the consent is stored: sending goes on after a reload, and the request shows its progress.
   *
   * @throws {@link client!ConclaveError ConclaveError} `not-found` if that device has no open request, and `network-unavailable` in a
   * tab that has never been online.
   */
  shareHistory(device: AgentAddress): Promise<void>;
  /** Removes a request from `historyRequests`. Its device is not told. It throws like {@link shareHistory}. */
  declineHistory(device: AgentAddress): Promise<void>;
  /**
   * Asks one device of each member to confirm the thread's signed messages, and returns them as a file for `checkFile`. It is green only
   * if all members are online. It has no plain posts, and nothing of another thread.
   *
   * @throws {@link client!ConclaveError ConclaveError} `not-found` if this device has no message of the thread, and `invalid-address`
   * for a plain conversation, which `Endpoint.export` takes. Or the signal's reason.
   */
  export(options?: ThreadExportOptions): Promise<ExportedThread>;
  /**
   * Removes a row that is `waiting` or `failed`. Of several signed messages, remove the newest first. If one member has
   * refused a message that another has, only its `error` is removed. The own user's other devices keep their copy of a `failed`
   * row, and may pass it on.
   *
   * @throws {@link client!ConclaveError ConclaveError} `not-found` if a later message names it, or another member has it. For a `waiting` row, also if
   * another device of the own user has it.
   */
  discard(row: Row): Promise<void>;
  /** Accepts the invitation, grants another storage quota, or ends the block. */
  accept(): Promise<void>;
  /** Lets one of the `heldDevices` take part. */
  acceptDevice(device: AgentAddress): Promise<void>;
  /**
   * Blocks the other side. Among more members, blocks the stranger who sent the invitation.
   *
   * @throws {@link client!ConclaveError ConclaveError} `invalid-address` if there is nobody to block.
   */
  block(): Promise<void>;
}

/** One thread: its rows, and what a person can do in it. */
export interface Thread extends Live<ThreadState>, ThreadActions {
  /** In the form that {@link threads} lists. */
  readonly address: ThreadAddress;
}
