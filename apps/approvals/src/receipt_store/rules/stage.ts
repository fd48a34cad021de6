/**
 * A Durable Object can be reset between any two steps of an approval, and a backup can be older than its store. So each entry of the
 * receipt store records its stage. This file has the stages, and says what a restore may do to an entry. Does no I/O.
 *
 *     open ──► ended ──► undated ──► done
 *       └────► lost
 */

/**
 * - `open`: it has only its request.
 * - `ended`: it has its receipt, and its *owner*, `onApproval` or the HTTP API, has not finished with the result.
 * - `undated`: the owner has finished, and the receipt waits for the Registry's date.
 * - `done`: its bytes never change again.
 * - `lost`: an agent has left it open and was replaced by a successor, and that has been reported.
 */
export type Stage = "open" | "ended" | "undated" | "done" | "lost";

export const hasReceipt = (stage: Stage): boolean => stage !== "open" && stage !== "lost";

/** Whether the owner, which is `onApproval` or the HTTP API, has finished with the result. */
export const isHandedOver = (stage: Stage): boolean => stage === "undated" || stage === "done";

/** The stage of an entry that has a receipt. */
export function stageOf(facts: { readonly isHandedOver: boolean; readonly isDated: boolean }): Stage {
  if (!facts.isHandedOver) return "ended";
  return facts.isDated ? "done" : "undated";
}

/** What a restore compares of two entries with one key. */
export interface Compared {
  /** The signature of its outcome, if it has ended. */
  readonly outcome: string | undefined;
  /** Whether the present agent has asked. */
  readonly isOwn: boolean;
}

/**
 * - `added`: the entry is stored.
 * - `known`: the store has it, or has what became of it.
 * - `conflict`: the key belongs to another request or outcome, which stays.
 * - `erased`: the key's approval has been erased.
 */
export type Restored = "added" | "known" | "conflict" | "erased";

/**
 * Whether a backup's entry proves that the present agent has lost its store, or is an older copy. An agent stores each request before
 * it can end, so it lacks no row for a receipt of its own.
 */
export const provesLoss = (given: Compared, stored: Compared | "erased" | undefined): boolean =>
  given.isOwn && given.outcome !== undefined && stored === undefined;

/** Decides about an entry of a backup. It replaces only the open request of an agent that has since been replaced, and never a receipt. */
export function restoring(given: Compared, stored: Compared | "erased" | undefined): Restored {
  if (stored === "erased") return stored;
  // The present agent has never stored this request, so nothing could end it.
  if (stored === undefined) return given.outcome === undefined && given.isOwn ? "known" : "added";
  // Repeating a lost request asks again, so a key can have two requests.
  if (given.outcome === undefined) return "known";
  if (stored.outcome !== undefined) return stored.outcome === given.outcome ? "known" : "conflict";
  return stored.isOwn ? "conflict" : "added";
}
