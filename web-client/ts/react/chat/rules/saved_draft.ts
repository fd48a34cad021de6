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

/** What is stored of a post that has failed or is waiting for its files to be uploaded. Its text may be empty. */
export interface SavedPost extends SavedDraft {
  readonly fileNames: readonly string[];
}

function parseText(value: unknown): SavedDraft | undefined {
  const { text, reachedUpTo } = Object(value) as Record<string, unknown>;
  const { position, hash } = Object(reachedUpTo) as Record<string, unknown>;
  if (typeof text !== "string" || typeof position !== "number") return undefined;
  return hash === null || typeof hash === "string" ? { text, reachedUpTo: { position, hash } } : undefined;
}

/** Parses a stored value. Returns `undefined` if there is none, or if it is not a saved draft. */
export function parseSavedDraft(value: unknown): SavedDraft | undefined {
  const draft = parseText(value);
  return draft?.text.trim() ? draft : undefined;
}

/** Parses a stored list of posts, each with the name of the lock that its tab holds. Skips malformed entries. */
export function parseSavedPosts(value: unknown): (SavedPost & { readonly lock: string })[] {
  return (Array.isArray(value) ? value : []).flatMap((entry: unknown) => {
    const draft = parseText(entry);
    const { fileNames, lock } = Object(entry) as Record<string, unknown>;
    if (!draft || !Array.isArray(fileNames) || typeof lock !== "string") return [];
    return [{ ...draft, fileNames: fileNames.map(String), lock }];
  });
}

export const isSameDraft = (one: SavedDraft | undefined, other: SavedDraft | undefined): boolean =>
  one?.text === other?.text && one?.reachedUpTo.hash === other?.reachedUpTo.hash;

/**
 * Appends later text to a saved draft. The result keeps the saved draft's `reachedUpTo`, so it does not claim to have
 * seen any newer posts.
 */
export const joinDrafts = (saved: SavedDraft, later: SavedDraft | undefined): SavedDraft =>
  later === undefined ? saved : { ...saved, text: `${saved.text}\n${later.text}` };
