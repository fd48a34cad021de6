/** wasm-bindgen cannot describe the plain objects that the module returns. So its declarations name these types, which are written by hand. */
import type { Wait } from "../rules/events.js";
import type { Content, Invitation } from "../rules/types.js";

/** What opening a store would do. */
export type StoreInspection =
  /** Create the store, because it does not exist. */
  | "create"
  /** Open it as it is. */
  | "reopen"
  /** Back it up and migrate it to this release's layout. */
  | "migrate"
  /** Fail with this code and leave the store unchanged. */
  | "newer-schema"
  | "pre-reset"
  | "incompatible"
  | "moved"
  | "agent-lost";

/** An invitation as a plain value. */
export type RawInvitation = Omit<Invitation, "preview" | "devicesOf">;

/** A wait without its time. `posts` has the hashes of the posts whose turn it is. */
export type RawWait = Omit<Wait, "since"> & { readonly posts: readonly string[] };

/**
 * A post that this agent sent under a key.
 * @inline
 */
export interface KeyedPost {
  readonly postId: string;
  /** Pass it to `sendOnce` again to wait for the post. */
  readonly content: Content;
  /** `false` while the post is still on its way. */
  readonly isCertified: boolean;
}

/**
 * A position in a history: the number of posts and of re-anchors before it. A *re-anchor* is an item with which the members agree to
 * continue the history after the backend was restored.
 */
export type Cursor = readonly [records: number, reanchors: number];

/** The end of a history at its first read. A history only grows, so no data has to be copied. */
export interface SnapshotEnd {
  readonly end: Cursor;
  readonly head: string | null;
}

/**
 * The signed lines that say where a history ends: this agent's `ending`, and the other members' `confirmations`. `src/endpoint/ending.rs`
 * is the other side.
 */
export interface SignedHeads extends SnapshotEnd {
  readonly ending: string;
  readonly confirmations: readonly string[];
  /** The ids of members that signed a record which this agent does not have. */
  readonly differing: readonly string[];
}
