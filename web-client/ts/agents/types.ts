/** `serve` and `AgentObject` call an app's handler in the same way. These are the public types of that contract. */
import type { AgentAddress, Delivery, Message, UserAddress } from "../rules/types.js";
import type { Reply } from "./reply.js";

/** What a handler learns beside the message. */
export interface MessageContext {
  /** The same each time this message is handed over. Use it if something must happen only once. */
  readonly id: string;
  /** The user whose device wrote the message. It is the author itself if that is no device, or if the Registry gave no answer. */
  readonly from: AgentAddress | UserAddress;
  /** How this agent regards the sender now. Any reply makes a stranger known. */
  readonly standing: "known" | "stranger";
  /** Aborts when the attempt is over, has taken too long, or serving ends. */
  readonly signal: AbortSignal;
}

/** Handles a message, and returns the reply, if there is one. If it throws, the message comes again. */
export type MessageHandler = (message: Message, context: MessageContext) => Reply | Promise<Reply>;

/** What has happened to a message. */
export type ServeEvent = {
  /** That of its {@link client!Delivery Delivery}. */
  readonly id: string;
  readonly sender: AgentAddress;
} & (
  | { readonly kind: "acknowledged" }
  /** The handler or a later step has failed, and is tried again. */
  | { readonly kind: "failed"; readonly error: unknown; readonly retryInMs: number }
  /**
   * - `held`: it waits, because its device is not accepted yet, its sender's name has appeared with a second key, its sender has used
   *   up its budget for replies, or its conversation has no room for the reply until the sender returns.
   * - `dropped`: it is acknowledged without the handler, because its device is retired or suspended.
   * - `reply-dropped`: the reply can never be sent. The message is acknowledged, and a short apology replaces an invalid reply.
   */
  | { readonly kind: "held" | "dropped" | "reply-dropped"; readonly error: unknown }
);

/** How to serve. */
export interface ServeOptions {
  /** How many handlers run at once: 1 by default. One sender, and one conversation, never has more than one. */
  readonly concurrency?: number;
  /** The limit for one attempt of the handler, in milliseconds: 300,000 by default. */
  readonly timeoutMs?: number;
  /** These senders get turns of their own, beside those of the other known senders and of the strangers. */
  readonly preferred?: readonly AgentAddress[];
  /** Holds a message back, unacknowledged, while it returns `false`. It is asked again when a contact changes, and at each retry. */
  readonly admits?: (delivery: Pick<Delivery, "message" | "standing">) => boolean;
  /** Learns what happens to each message. By default, every event with an `error` is a warning or an error in the endpoint's log. */
  readonly onEvent?: (event: ServeEvent) => void;
  /** As in `Endpoint.messages`. Pass it in a page. A message that another tab has already read may be handled in both, but gets one reply. */
  readonly takeOver?: boolean;
  /** Ends serving. */
  readonly signal?: AbortSignal;
}
