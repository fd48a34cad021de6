/**
 * Only one tab, the store's *owner*, runs the engine, so it must send the received messages (*deliveries*) and the events to the other
 * tabs. These are their types. A post's content stays JSON text, so that only a tab that reads it pays for parsing.
 */
import type { PostEvent } from "../rules/events.js";
import type { LogRecord } from "../rules/log/logger.js";
import type { Standing } from "../rules/types.js";
import type { Address, AgentAddress, HistoryEntry } from "../rules/types.js";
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
 * What a commit has stored, for the views of a page, which then need not read it back. It comes before the commit's other events. The owner
 * sends none until a tab has called `startViewEvents`, and no app sees one.
 */
export type ViewEvent<Entry = HistoryEntry> = { readonly kind: "view"; readonly address: Address } & (
  | /** When the backend got another member's post, in milliseconds since the epoch. */
  { readonly stored: "arrival"; readonly hash: string; readonly at: number }
  /** A post is certified, or has got a late signature or vote. Only the last four of a history come with their `entry`. */
  | { readonly stored: "record"; readonly position: number; readonly entry: Entry | undefined }
  /** The inbox has a new delivery. */
  | {
      readonly stored: "delivery";
      readonly id: string;
      readonly sequence: number;
      readonly author: AgentAddress;
      readonly hash: string;
    }
  /** An invitation is new or has changed, also one that was admitted at once. */
  | { readonly stored: "invitation" }
);

/** Its `entry` is two lines of a history: the members, and the record. */
export type RawViewEvent = ViewEvent<string>;

/**
 * The result of a waiting call whose endpoint has ended. It is never sent. The call stays open, so its tab repeats it at the next
 * owner, or fails it when the tab ends too.
 */
export const OWNER_ENDED = Symbol("the owner's endpoint has ended");

/** Receives `BEGIN` and the current state, then every event, and the log lines that it asked for. */
export type Watcher = (events: readonly (RawEvent | RawViewEvent | typeof BEGIN | Unloaded | LogRecord)[]) => void;
