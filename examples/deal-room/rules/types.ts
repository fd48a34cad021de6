// The data that the Worker stores and sends to the page. Times are in milliseconds since the epoch.
import type { Address, AgentAddress, HistoryEntry, PendingMembers, Post } from "@conclave/client";
import type { DeviceCheck } from "@conclave/client/app";

/** A user's *side* is their index in `users`. `names` maps the users' and witnesses' addresses to display names. */
export type Deal = { id: string; title: string; users: string[]; names: Record<string, string>; closedAt?: number };

/** The hashes of an offer and of the post that accepted it. */
export type Agreement = { offer: string; acceptance: string };

/** A stored export, identified by its path under the deal's URL. */
export type StoredRecord = { path: string; address: string; storedAt: number };

/** `files` has the stored attachments' hashes. `live` is missing if the recorder is unavailable or its storage lost. */
export type DealView = Deal & { records: StoredRecord[]; files: string[]; agreement?: Agreement; live?: LiveDeal };

export interface LiveDeal extends Deal {
  witnesses: AgentAddress[];
  conversations: Conversation[];
  /** The conversation in which the deal continues, and when it became that one. */
  current?: Address;
  movedAt: number;
  lastPostAt: number;
  /** The device that each side was last seen using. */
  devices: AgentAddress[];
}

export interface Conversation {
  address: Address;
  devices: AgentAddress[];
  /** The users whose device differs from the one that they were last seen using. */
  changed: string[];
  begunBy: string;
  begunAt: number;
  hasCertified?: boolean;
  /** The periods in which an exhausted quota stopped the conversation. */
  stops: { device: AgentAddress; at: number; endedAt?: number }[];
}

/** What the recorder knows about a post beyond the export. `seenAt` is its own time, and `receivedAt` the backend's. */
export interface Note extends Omit<Post, "content"> {
  seenAt: number;
  receivedAt?: number;
  certifiedAt?: number;
  /** The members that had signed by `certifiedAt`. Others can add their signatures later. */
  firstSigners?: AgentAddress[];
  /** The content of an uncertified post, as text because deeply nested data takes far more memory once parsed. */
  json?: string;
  device?: DeviceCheck;
  /** Whether the post made an earlier conversation the current one again. */
  isReturn?: boolean;
}

/** One conversation. `posts` are those in its records, and `now` is set only if it is the deal's current one. */
export interface Facts extends Conversation {
  users: string[];
  posts: HistoryEntry[];
  notes: Map<string, Note>;
  retiredAt: Map<string, number | undefined>;
  awaited?: PendingMembers;
  closedAt?: number;
  now?: number;
}

export type Notes = { notes: Note[]; awaited?: PendingMembers };
