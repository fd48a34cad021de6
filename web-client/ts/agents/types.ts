/** The public types for an app's message handler, which `serve` and `AgentObject` call in the same way. */
import type { PostMark, Quotation } from "../rules/display/types.js";
import type { Delivery } from "../endpoint/posts/delivery.js";
import type { AgentAddress, Message, UserAddress } from "../rules/types.js";
import type { Reply } from "./reply.js";

/** Additional information passed to a handler with each message. */
export interface MessageContext {
  /**
   * The delivery's id, which stays the same when the message is redelivered. Use it as an idempotency key for side
   * effects.
   */
  readonly id: string;
  /**
   * The user whose device wrote the message. Falls back to the author's agent address if the author is not a device, or
   * if the Registry has lost the device in a restore.
   */
  readonly from: AgentAddress | UserAddress;
  /** Whether the sender is currently known to this agent or a stranger. Replying to a stranger makes them known. */
  readonly contactStatus: "known" | "stranger";
  /**
   * The notes and warnings on how the message could be misread, as in a view or a report. For example, a "yes" has a
   * `crossed` mark if it was written before a correction reached its author.
   */
  readonly marks: readonly PostMark[];
  /**
   * The post that the message replies to. It is `undefined` if the message is not a reply, and `not-shown` if that post
   * is not among the 128 before it, or is from a blocked agent.
   */
  readonly quotation: Quotation | "not-shown" | undefined;
  /** Aborts when this handler call completes or times out, or when serving stops. */
  readonly signal: AbortSignal;
}

/** A function that handles a message and returns the reply, if any. If it throws, the message is redelivered. */
export type MessageHandler = (message: Message, context: MessageContext) => Reply | Promise<Reply>;

/** A report of what happened to an incoming message, passed to `onEvent`. */
export type ServeEvent = {
  /** The id of the message's {@link client!Delivery Delivery}. */
  readonly id: string;
  readonly sender: AgentAddress;
} & (
  | { readonly kind: "acknowledged" }
  /** The handler or another processing step failed, and will be retried in `retryInMs` milliseconds. */
  | { readonly kind: "failed"; readonly error: unknown; readonly retryInMs: number }
  /**
   * The message was held back or dropped, or its reply was dropped. `error` gives the reason.
   *
   * - `held`: the message must wait, because the Registry is unreachable, the sending device has not been accepted
   *   yet, the sender's name has appeared with a second key, the sender's reply budget is exhausted, or the
   *   conversation has no space for the reply until the sender returns.
   * - `dropped`: the message is acknowledged without calling the handler, because its sender is retired or suspended.
   * - `reply-dropped`: the reply can never be sent. The message is acknowledged, and an invalid reply is replaced by a
   *   short apology.
   */
  | { readonly kind: "held" | "dropped" | "reply-dropped"; readonly error: unknown }
);

/** Options for `serve`. */
export interface ServeOptions {
  /**
   * The maximum number of handler calls that run concurrently. Defaults to 1. Messages from the same sender, or in the
   * same conversation, are never handled concurrently.
   */
  readonly concurrency?: number;
  /** The timeout for one handler call, in milliseconds. Defaults to 300,000. */
  readonly timeoutMs?: number;
  /** Senders to schedule as a separate group, which takes turns with the other known senders and with strangers. */
  readonly preferred?: readonly AgentAddress[];
  /**
   * Decides whether a message may be handled yet. While it returns `false`, the message is held back unacknowledged. It
   * is called again on each retry and whenever a contact changes.
   */
  readonly canHandle?: (delivery: Pick<Delivery, "message" | "contactStatus">) => boolean;
  /**
   * Called with each event that happens to a message. If omitted, every event that has an `error` is written to the
   * endpoint's log as a warning or an error.
   */
  readonly onEvent?: (event: ServeEvent) => void;
  /**
   * Whether to take over from another loop that is reading this agent's messages instead of failing, as in
   * `Endpoint.messages`. Set it in a web page. A message that another tab has already read may be handled in both tabs,
   * but only one reply is sent.
   */
  readonly takeOver?: boolean;
  /** Stops serving when aborted. */
  readonly signal?: AbortSignal;
}
