/**
 * Decides which attachments an agent downloads for its records. A short post can cite many large files, so each author
 * has a budget per conversation, and one author cannot use up another's.
 */
import { backoffMs, DAY_MS } from "../../rules/util/time.js";

export const AUTHOR_BYTES_MAX = 64 << 20;
/** The minimum charge for a file, which bounds the number of files too. */
export const FILE_CHARGE_MIN = 256 << 10;
/** The most that one record holds in memory. A larger file has a record to itself. */
export const BATCH_MAX = { files: 20, bytes: 8 << 20 };

const RETRY_MS = { first: 10_000, longest: DAY_MS };
/** The number of downloads after which a file is given up. A mismatch is retried too, because a proxy can cause one. */
export const ATTEMPTS_MAX = { invalid: 3, unavailable: 20 };

/** An attachment, identified by its post's position and its index among that post's files. */
export interface CitedFile {
  readonly position: number;
  readonly index: number;
  /** The index of the first member that belongs to the author's user, so that a user's devices share a budget. */
  readonly payer: number;
  readonly size: number;
}

/** An attachment that fits its author's budget. */
export type TrackedFile = CitedFile &
  (
    | { readonly state: "pending"; readonly attempts: number; readonly dueAt: number }
    | { readonly state: "kept" | "invalid" | "unavailable" }
  );

export type PendingFile = TrackedFile & { readonly state: "pending" };

/** The result of one download. */
export type DownloadOutcome = "kept" | "invalid" | "unavailable";

const chargeOf = ({ size }: CitedFile): number => Math.max(size, FILE_CHARGE_MIN);

export const isPending = (file: TrackedFile): file is PendingFile => file.state === "pending";

/** Returns `tracked`, followed by those other `cited` files that the agent will download. */
export function admitFiles(tracked: readonly TrackedFile[], cited: readonly CitedFile[]): TrackedFile[] {
  const spent = new Map<number, number>();
  for (const file of tracked) spent.set(file.payer, (spent.get(file.payer) ?? 0) + chargeOf(file));
  const admitted = [...tracked];
  const known = new Set(tracked.map(({ position, index }) => `${position}.${index}`));
  for (const file of cited) {
    const total = (spent.get(file.payer) ?? 0) + chargeOf(file);
    if (known.has(`${file.position}.${file.index}`) || total > AUTHOR_BYTES_MAX) continue;
    spent.set(file.payer, total);
    admitted.push({ ...file, state: "pending", attempts: 0, dueAt: 0 });
  }
  return admitted;
}

/** Returns the files to download for one record. Those that have failed least often come first. */
export function nextBatch(tracked: readonly TrackedFile[], now: number): PendingFile[] {
  const due = tracked.filter(isPending).filter(({ dueAt }) => dueAt <= now);
  const batch: PendingFile[] = [];
  let bytes = 0;
  for (const file of due.sort((one, other) => one.attempts - other.attempts)) {
    if (batch.length === BATCH_MAX.files || (batch.length > 0 && bytes + file.size > BATCH_MAX.bytes)) continue;
    batch.push(file);
    bytes += file.size;
  }
  return batch;
}

/** Returns a file's state after a download. */
export function afterDownload(file: PendingFile, outcome: DownloadOutcome, now: number): TrackedFile {
  const { position, index, payer, size } = file;
  const attempts = file.attempts + 1;
  if (outcome === "kept" || attempts >= ATTEMPTS_MAX[outcome]) return { position, index, payer, size, state: outcome };
  return { ...file, attempts, dueAt: now + backoffMs(RETRY_MS, attempts) };
}

/** Returns when the next download is due, or `Infinity` if no file is pending. */
export const filesDueAt = (tracked: readonly TrackedFile[]): number =>
  Math.min(...tracked.filter(isPending).map(({ dueAt }) => dueAt));
