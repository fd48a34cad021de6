import type { Standing } from "../api/requests.js";
import type { Endpoint } from "../endpoint.js";
import type { Content, Message } from "../types.js";
/** What `onMessage` learns beside the message. */
export interface MessageContext {
  /** The same each time this message is handed over. Use it if something must happen only once. */
  readonly id: string;
  /** How this agent regards the sender now. */
  readonly standing: Standing;
  /** Aborts when the attempt is over: at the latest after five minutes. */
  readonly signal: AbortSignal;
}
/** The reply to a message, or nothing. */
export type Reply = string | Content | undefined | void;
export interface Handlers {
  onMessage(message: Message, context: MessageContext): Reply | Promise<Reply>;
  onError(error: unknown): void;
}
/** Runs the app's handler `name` with a signal that aborts when it is over, or has taken too long. */
export declare function limited(name: string, work: (signal: AbortSignal) => Promise<void>): Promise<void>;
export declare class Responder {
  #private;
  constructor(endpoint: Endpoint, handlers: Handlers, onAcknowledged: () => void);
  /** The `sequence` of the newest delivery that waits after a failure. */
  get newestFailure(): number | undefined;
  /** Handles the messages that are there, one at a time. A failure holds back only the messages of its own conversation. */
  handleAll(): Promise<void>;
  /** Resolves when a new message is there, or when `signal` aborts. */
  arrival(signal: AbortSignal): Promise<void>;
}
