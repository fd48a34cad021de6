/**
 * Decides whether a received post counts. The deployment refuses a retired device's proof, but a modified client can leave its proof
 * out, so peers must enforce retirement (decision 0066).
 */
import type { Notes } from "../api/notes.js";
import type { Address, AgentAddress } from "../types.js";
import type { Directory } from "./directory.js";
/**
 * - `ok`: the post counts.
 * - `retired`: its device was retired before this store first checked the post.
 * - `unaccepted`: its device is new, and waits for {@link acceptDevice}.
 */
export type AuthorCheck = "ok" | "retired" | "unaccepted";
/** A received post. */
export interface AuthoredPost {
  readonly author: AgentAddress;
  /** Its index in the conversation; absent if it is not certified yet. */
  readonly position?: number | undefined;
}
/** Goes by the order of the history. A post's time is its author's word, and a thief would date it back. */
export declare function checkPost(
  directory: Directory,
  notes: Notes,
  conversation: Address,
  { author, position }: AuthoredPost,
  maxAgeMs: number,
): Promise<AuthorCheck>;
