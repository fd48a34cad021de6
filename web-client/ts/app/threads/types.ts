/** The public interface of a chat thread and its actions. `rules/threads/types.ts` has the types of its state. */
import type { AttachOptions } from "../../endpoint/index.js";
import type { Row, ThreadAddress, ThreadState } from "../../rules/threads/types.js";
import type { AgentAddress, Content } from "../../rules/types.js";
import type { Live } from "./live.js";

/** How to send in a thread. `signal` and `onProgress` apply to the upload of each file. */
export interface ThreadSendOptions extends Omit<AttachOptions, "name"> {
  /** Files to upload and attach, each of up to 25 MiB. A `File` gives its name. */
  readonly files?: Iterable<Blob> | ArrayLike<Blob> | undefined;
  /** The row that this message answers. */
  readonly replyTo?: Row | undefined;
  /** The rows that the author was shown. The default is those that `get` or `load` returned last. */
  readonly shown?: readonly Row[] | undefined;
}

/** What a person can do in a thread. The functions need no `this`. */
export interface ThreadActions {
  /**
   * Sends a message, with its time and the last post that its author was shown. Resolves when the message is stored, which needs
   * no network. From then on it is sent once, also after a crash. If it is refused, for example for an unknown agent, its row is `failed`.
   *
   * A message with files is stored when they are uploaded. Until then it has no row, and a reload loses it. Later messages do not
   * wait for it.
   *
   * At most 256 messages can wait in one thread, and 4,096 in all threads together. In a script, call `Endpoint.settled` before you
   * close the endpoint, so that the messages have left.
   *
   * @throws {@link client!ConclaveError ConclaveError} if the message is invalid, an upload fails, too many messages wait, the thread
   * has ended, or this device is retired. The message then has no row.
   */
  send(content: string | Content, options?: ThreadSendOptions): Promise<void>;
  /**
   * Marks the `shown` rows and the pages before them as read, in every tab. It acknowledges their deliveries, so `Endpoint.messages`
   * no longer returns them. The default is the rows that `get` or `load` returned last.
   */
  markRead(shown?: readonly Row[]): Promise<void>;
  /** Adds about 50 older rows. */
  loadOlder(): Promise<void>;
  /** Removes a row that has no `conversation` yet. A post that a conversation has cannot be taken back. */
  discard(row: Row): Promise<void>;
  /** Accepts the invitation, grants another storage quota, or ends the block. */
  accept(): Promise<void>;
  /** Lets one of the `heldDevices` take part. */
  acceptDevice(device: AgentAddress): Promise<void>;
  /**
   * Blocks the other side. In a group, blocks the stranger who sent the invitation.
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
