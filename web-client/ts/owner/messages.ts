/**
 * Only one tab, the store's *owner*, runs the engine, so it must send the received messages (*deliveries*) and the events to the other
 * tabs. These are their types. A post's content stays JSON text, so that only a tab that reads it pays for parsing.
 */
import type { PostEvent } from "../rules/events.js";
import type { LogRecord } from "../rules/log/logger.js";
import type { Standing } from "../rules/types.js";
import type { BEGIN, EventWith, Unloaded } from "./live_state.js";

/** A `Delivery` as the store has it. `token` is its id, which acknowledges it. Only the tab that reads the message parses it. */
export type RawDelivery = readonly [
  token: string,
  messageJson: string,
  standing: Standing,
  sequence: string,
  hash: string,
];

/** The most deliveries in one answer. Fewer are the last. */
export const INBOX_PAGE_MAX = 64;

/** A post's event as the module reports it: its content is JSON. */
export type RawPostEvent = Omit<PostEvent, "content"> & { readonly content: string };

export type RawEvent = EventWith<RawPostEvent>;

/**
 * The result of a waiting call whose endpoint has ended. It is never sent. The call stays open, so its tab repeats it at the next
 * owner, or fails it when the tab ends too.
 */
export const OWNER_ENDED = Symbol("the owner's endpoint has ended");

/** Receives `BEGIN` and the current state, then every event, and the log lines that it asked for. */
export type Watcher = (events: readonly (RawEvent | typeof BEGIN | Unloaded | LogRecord)[]) => void;
