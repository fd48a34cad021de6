/** The part of a draft that survives a reload, in the format used in the endpoint's store. Does no I/O. */
import type { PostRef } from "../../../views/rules/post_context.js";

export interface SavedDraft {
  /** The text in the message field. It is never blank. */
  readonly text: string;
  /**
   * The last certified post that had reached the author at the first keystroke. Without it, a restored "Yes" would
   * claim to answer offers that arrived after it was typed.
   */
  readonly reachedUpTo: PostRef;
}

/** Parses a stored value. Returns `undefined` if there is none, or if it is not a saved draft. */
export function parseSavedDraft(value: unknown): SavedDraft | undefined {
  const { text, reachedUpTo } = Object(value) as Record<string, unknown>;
  const { position, hash } = Object(reachedUpTo) as Record<string, unknown>;
  if (typeof text !== "string" || text.trim() === "" || typeof position !== "number") return undefined;
  return hash === null || typeof hash === "string" ? { text, reachedUpTo: { position, hash } } : undefined;
}

export const isSameDraft = (one: SavedDraft | undefined, other: SavedDraft | undefined): boolean =>
  one?.text === other?.text && one?.reachedUpTo.hash === other?.reachedUpTo.hash;

/**
 * Appends later text to a saved draft. The result keeps the saved draft's `reachedUpTo`, so it does not claim to have
 * seen any newer posts.
 */
export const joinDrafts = (saved: SavedDraft, later: SavedDraft | undefined): SavedDraft =>
  later === undefined ? saved : { ...saved, text: `${saved.text}\n${later.text}` };
