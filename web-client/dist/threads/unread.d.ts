/**
 * Knows which posts are unread. A certified post is unread until its delivery is acknowledged.
 *
 * A notice has no delivery yet. So the hashes of the notices that were read are kept in a note, and their deliveries are
 * acknowledged when they come.
 */
import type { StoreChange } from "../api/notes.js";
import type { Endpoint } from "../endpoint.js";
import type { Address, AgentAddress } from "../types.js";
/** A delivery without its content. */
export interface Unacknowledged {
  readonly id: string;
  readonly sequence: number;
  readonly address: Address;
  readonly author: AgentAddress;
  readonly hash: string;
  readonly isSilent: boolean;
  readonly claimsCopy: boolean;
  acknowledge(): Promise<void>;
}
export interface UnreadPosts {
  /** Oldest first. */
  readonly deliveries: readonly Unacknowledged[];
  /** The hashes of the posts that were read before they were certified. */
  readonly seen: ReadonlySet<string>;
}
export declare class Unread {
  #private;
  constructor(endpoint: Endpoint);
  take(change: StoreChange): void;
  read(): Promise<UnreadPosts>;
  /** Acknowledges deliveries one by one, because a tab may have only so many requests open. */
  acknowledge(deliveries: readonly Unacknowledged[]): Promise<void>;
  /** Marks posts as read that may not be certified yet. */
  see(hashes: readonly string[]): Promise<void>;
}
