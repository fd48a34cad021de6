/** The stored form of the posts in the outbox, and the rules for retrying them (decision 0088). Does no I/O. */
import type { SealedFile } from "../../files/rules/file_records.js";
import { ConclaveError } from "../../rules/errors.js";
import type { Address } from "../../rules/types.js";
import type { Refusal, UnsentEntry } from "../../rules/unsent_posts.js";
import { describeError } from "../../rules/util/foreign_error.js";
import { backoffMs, HOUR_MS } from "../../rules/util/time.js";

/** The maximum number of a conversation's posts in the outbox. */
export const ENTRIES_MAX = 1_024;

/**
 * The delays before repeating an upload that failed although the endpoint appears to be online. The last one is long
 * enough for the endpoint to notice a dead connection. After that, the network is not the cause, and further uploads
 * would only use up the sender's budget.
 */
const UPLOAD_RETRY_MS = [5_000, 90_000];
/** The backoff between the attempts that spend no budget, which continue for as long as their error is retryable. */
const RETRY_MS = { first: 5_000, longest: HOUR_MS };

/**
 * Identifies a period in which the user stayed signed in: the time of the browser's note of the sign-in, or `null` if
 * there is no such note.
 */
export type Session = number | null;

export type EntryState =
  | { readonly kind: "queued" }
  /** The post was written while the login was in doubt. */
  | { readonly kind: "held"; readonly session: Session }
  | ({ readonly kind: "refused" } & Refusal)
  /** Release 0.9.0 saved only the post's text and the names of its files. */
  | { readonly kind: "interrupted"; readonly fileNames: readonly string[] };

/** A post in the outbox. It is a value under `OUTBOX_PREFIX`, followed by its id. */
export interface OutboxEntry {
  readonly postId: string;
  /** The conversation. In an `interrupted` entry, a very long address is replaced by its hash. */
  readonly address: Address;
  /** A number that increases with each of the conversation's entries. */
  readonly order: number;
  /** The post's content, including its context, as JSON. */
  readonly content: string;
  /** The files that must be uploaded first. Their bytes are in the `FileStore`. */
  readonly uploads: readonly SealedFile[];
  /** The last certified post that had reached the author, for the draft that editing the post results in. */
  readonly reachedUpTo: { readonly position: number; readonly hash: string | null };
  readonly state: EntryState;
}

/** What is happening to a conversation's first entry, which is the only one that is being sent. */
export type Attempt =
  /** Checking the members. `failure` is that of the previous attempt. */
  | { readonly kind: "checking"; readonly failure?: Refusal | undefined }
  | { readonly kind: "uploading"; readonly fraction: number }
  /** Waiting for the network or, after a `failure`, for the next attempt. */
  | { readonly kind: "waiting"; readonly failure?: Refusal | undefined };

/** An entry, and what is happening to it. */
export interface UnsentPost {
  readonly entry: OutboxEntry;
  readonly attempt: Attempt | undefined;
}

export const toRefusal = (error: unknown): Refusal =>
  error instanceof ConclaveError
    ? { code: error.code, message: error.message }
    : { code: "internal", message: describeError(error) };

/** Returns why an attempt is waiting, unless that is only the network, which needs nobody's help. */
const obstacleOf = (attempt: Attempt): Refusal | undefined =>
  attempt.kind === "waiting" && attempt.failure?.code !== "network-unavailable" ? attempt.failure : undefined;

/** Returns the outlook of a conversation's entries, given the state and the attempt of the first. */
export function outlookOf(
  state: EntryState,
  attempt: Attempt | undefined,
  releasesHeld: boolean,
): UnsentEntry["outlook"] {
  if (state.kind === "held") return releasesHeld ? "waiting" : "stuck";
  if (attempt === undefined || obstacleOf(attempt)) return "stuck";
  return attempt.kind === "waiting" ? "waiting" : "leaving";
}

/** Returns a held entry's state once a check has confirmed `session`, or has found that the login has `ended`. */
export function afterLoginCheck(held: Session, session: Session | "ended"): EntryState {
  if (session !== "ended" && (held === null || held === session)) return { kind: "queued" };
  return { kind: "refused", code: "unauthenticated", message: "the login had ended when the post was written" };
}

/**
 * Returns the delay before the next attempt, or `undefined` to refuse the post. `failures` counts the attempts that
 * have failed since the connection last changed, and `uploadFailures` those of them that had started to upload.
 */
export function retryDelayMs(error: unknown, failures: number, uploadFailures: number): number | undefined {
  if (!(error instanceof ConclaveError && error.retryable) || uploadFailures > UPLOAD_RETRY_MS.length) return undefined;
  return Math.max(UPLOAD_RETRY_MS[uploadFailures - 1] ?? 0, backoffMs(RETRY_MS, failures));
}
