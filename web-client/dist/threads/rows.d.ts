import { type ContentReading } from "../content/read.js";
import type { PostEvent } from "../events.js";
import type { Address, AgentAddress, Content, HistoryEntry, UserAddress } from "../types.js";
import type { AuthorCheck, Device } from "../users.js";
import type { Outgoing } from "./outgoing.js";
import type { Party, Row, ThreadAddress } from "./types.js";
/** The loaded part of one conversation. */
export interface Strand {
  readonly address: Address;
  /** The end of the history. */
  readonly entries: readonly HistoryEntry[];
  /** The uncertified posts. They were read before `entries`, so a post can be in both. */
  readonly pending: readonly PostEvent[];
  /** Whether the other member is a device of the own user. */
  readonly isOwnDevice: boolean;
}
/** Everything that decides a thread's rows. */
export interface Facts {
  readonly thread: ThreadAddress;
  readonly own: AgentAddress;
  readonly ownUser: UserAddress | undefined;
  readonly now: number;
  /** The thread's own conversations. */
  readonly strands: readonly Strand[];
  /** The conversations with the own user's other devices, which have the copies of all threads. */
  readonly copies: readonly Strand[];
  /** Read before the strands, so a message can be in both. */
  readonly outgoing: readonly Outgoing[];
  /** The devices of the thread's user, and of the own user. */
  readonly devices: readonly Device[];
  partyOf(agent: AgentAddress): Party;
  verdictOf(post: HistoryEntry | PostEvent): AuthorCheck;
  isUnread(hash: string): boolean;
}
type Reading = ContentReading & {
  readonly shown: string;
};
export declare function readingOf(content: Content): Reading;
/** Whether a post is only a signal between programs. */
export declare function isSilent(content: Content): boolean;
/** The key of the row that this agent's message has before and after it is posted. */
export declare const ownKey: (id: string) => string;
/** A strand's posts, each once. */
export declare function postsOf({ entries, pending }: Strand): (HistoryEntry | PostEvent)[];
/** Returns a thread's rows, oldest first. */
export declare function arrange(facts: Facts): {
  rows: Row[];
  hasOlder: boolean;
};
export {};
