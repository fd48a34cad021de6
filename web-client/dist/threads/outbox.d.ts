/**
 * Stores each message as a note, and deletes the note when every conversation has its post. Start at `#deliver`.
 *
 * No lock is needed. Any tab may deliver any message, because all make the same posts, in the same order, with `sendOnce`.
 */
import type { StoreChange } from "../api/notes.js";
import type { Endpoint } from "../endpoint.js";
import { type Outgoing } from "./outgoing.js";
import type { People } from "./people.js";
/** How many messages may wait. One thread cannot take the room of all. */
export declare const WAITING_MAX: {
  inThread: number;
  inAll: number;
};
export declare class Outbox {
  #private;
  constructor(endpoint: Endpoint, people: People, closed: AbortSignal);
  take(change: StoreChange): void;
  /** Attempts every waiting message now. */
  resume(): void;
  /** Returns the stored messages, oldest first. */
  read(): Promise<Outgoing[]>;
  /** Stores a message. `attempt` then tries to deliver it, and throws a refusal. Calls must not overlap. */
  add(outgoing: Outgoing): Promise<{
    attempt(): Promise<void>;
  }>;
  discard(isMeant: (outgoing: Outgoing) => boolean): Promise<void>;
}
