/**
 * Types for the plain objects that the wasm module returns. wasm-bindgen cannot describe those objects, so
 * the generated declarations refer to these types.
 */
import type { PendingMembers } from "../rules/events.js";
import type { Content, Invitation } from "../rules/types.js";

/** What opening a store would do. */
export type StoreInspection =
  /** Create the store, because it does not exist. */
  | "create"
  /** Open the existing store unchanged. */
  | "reopen"
  /** Back up the store and migrate it to this release's layout. */
  | "migrate"
  /** Fail with this error code, or one of the following, and leave the store unchanged. */
  | "newer-schema"
  | "pre-reset"
  | "incompatible"
  | "moved"
  | "sealed"
  | "agent-lost";

/** An invitation without its methods, so that it can be passed between tabs. */
export type RawInvitation = Omit<Invitation, "preview" | "devicesOf">;

/**
 * A `PendingMembers` as the wasm module reports it, without the start time. `posts` contains the hashes of the posts
 * that are next in line.
 */
export type RawPendingMembers = Omit<PendingMembers, "since"> & { readonly posts: readonly string[] };

/**
 * A post that this agent sent with an idempotency key.
 * @inline
 */
export interface KeyedPost {
  readonly postId: string;
  /** The post's content. Pass it to `sendOnce` again to wait for the post. */
  readonly content: Content;
  /** Whether the post is certified. `false` while it is still pending. */
  readonly isCertified: boolean;
}

/**
 * A position in a history, given as the number of posts and the number of re-anchors before it. A *re-anchor* is an
 * entry in which the members agree to continue the history after the backend has been restored.
 */
export type HistoryCursor = readonly [records: number, reanchors: number];

/**
 * Where a history ended when it was first read. Histories are append-only, so this defines a snapshot without copying
 * any data.
 */
export interface HistorySnapshotEnd {
  readonly end: HistoryCursor;
  readonly head: string | null;
}

/** What a conversation's next checkpoint lists. Produced by `src/endpoint/checkpoints.rs`. */
export interface CheckpointRequest {
  /** The ids of all members. */
  readonly agentIds: string[];
  /** The position that follows the last listed post. */
  readonly end: number;
  /** The hash for the Registry to timestamp, in base64url. */
  readonly sha256: string;
  /** The digests of the posts' signatures, in base64url. */
  readonly signed: readonly string[];
}

/**
 * The signed statements of where a history ends: this agent's own `ending`, and the other members' `confirmations`.
 * Produced by `src/endpoint/export_signing.rs`.
 */
export interface SignedHistoryHeads extends HistorySnapshotEnd {
  readonly ending: string;
  readonly confirmations: readonly string[];
  /** The ids of the members that signed a record that this agent does not have. */
  readonly differing: readonly string[];
}
