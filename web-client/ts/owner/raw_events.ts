/**
 * The types in which the owning tab, the only one that runs the engine, sends events and received messages
 * (*deliveries*) to the other tabs. Post content stays as JSON text, so that only a tab that reads it pays for parsing
 * it.
 */
import type { PostEvent } from "../rules/events.js";
import type { LogRecord } from "../rules/log/logger.js";
import type { ContactStatus } from "../rules/types.js";
import type { Address, AgentAddress } from "../rules/types.js";
import type { START_EVENT, EventWithPostType, LiveStateCache, ConversationUnloadedEvent } from "./live_state_cache.js";

/**
 * A `Delivery` in its stored form. `token` is its id, which is used to acknowledge it. The message stays as JSON until
 * a tab reads it.
 */
export type RawDelivery = readonly [
  token: string,
  messageJson: string,
  contactStatus: ContactStatus,
  sequence: string,
  hash: string,
];

/** The maximum number of deliveries in a page of the inbox. A shorter page is the last one. */
export const INBOX_PAGE_MAX = 64;

/** A `PostEvent` as the wasm module reports it, with the content as JSON text. */
export type RawPostEvent = Omit<PostEvent, "content"> & { readonly content: string };

export type RawEvent = EventWithPostType<RawPostEvent>;

export type RawState = ReturnType<LiveStateCache<RawPostEvent>["state"]>;

/**
 * Tells the views what a commit has stored, so that they need not read it back. It precedes the commit's other events,
 * and never leaves the store owner.
 */
export type ViewEvent = { readonly address: Address } & (
  | /** When the backend received another member's post, in milliseconds since the epoch. */
  { readonly stored: "arrival"; readonly hash: string; readonly at: number }
  /**
   * A post has been certified, or has received a late signature or vote. `entry` is only set for the last four posts of
   * a history, and consists of two lines of a serialised history: one with the members, and one with the record.
   */
  | { readonly stored: "record"; readonly position: number; readonly entry: string | undefined }
  /** The inbox has a new delivery. */
  | {
      readonly stored: "delivery";
      readonly id: string;
      readonly sequence: number;
      readonly author: AgentAddress;
      readonly hash: string;
    }
  /** An invitation has arrived or changed, even if it was admitted immediately. */
  | { readonly stored: "invitation" }
);

/**
 * The sentinel result of a call that was still waiting when its endpoint ended. It is never sent to the calling tab.
 * The call stays pending there, so the tab reissues it to the next store owner, or rejects it if the tab ends too.
 */
export const OWNER_ENDED = Symbol("the owner's endpoint has ended");

/**
 * A callback that receives `START_EVENT` and the current state, followed by every event and by the log records that it
 * subscribed to.
 */
export type EventWatcher = (
  events: readonly (RawEvent | typeof START_EVENT | ConversationUnloadedEvent | LogRecord)[],
) => void;
