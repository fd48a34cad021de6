/** What a chat says about one post besides its text: how far it is signed, which time to believe, and what it answers. Does no I/O. */
import { type PostContext, readContext } from "../../../rules/content/read.js";
import type { AgentAddress } from "../../../rules/types.js";
import type { ConversationSnapshot, Row } from "../../../conversations/rules/types.js";

/** An author's date that is this close to the backend's time says nothing more. */
const SAME_TIME_MS_MAX = 300_000;

/** How far a post has come. */
export type Outcome =
  | { readonly kind: "sending" | "sent" | "certified" }
  | { readonly kind: "needs"; readonly count: number }
  | { readonly kind: "failed"; readonly reason: string };

export function outcomeOf({ status, error, progress }: Row): Outcome {
  if (status === "certified") return { kind: "certified" };
  if (status === "failed") return { kind: "failed", reason: error ?? "" };
  if (progress?.stage === "sent") return { kind: "sent" };
  if (progress === undefined || progress.stage === "recorded" || progress.signedBy.length === 0)
    return { kind: "sending" };
  const { stage, signedBy, storedBy, signaturesNeeded, votesNeeded } = progress;
  const missing = stage === "stored" ? votesNeeded - storedBy.length : signaturesNeeded - signedBy.length;
  // Enough others may have signed while the author's own signature is still missing.
  return { kind: "needs", count: Math.max(missing, 1) };
}

/** Whether the conversation has a certified post. */
export const hasHistory = ({ rows, hasOlder }: ConversationSnapshot): boolean =>
  hasOlder || rows.some(({ status }) => status === "certified");

/** The members that have signed a post, and those that have stored it. */
export interface Signers {
  readonly signed: readonly AgentAddress[];
  readonly stored: readonly AgentAddress[];
}

export function signersOf({ entry, progress }: Pick<Row, "entry" | "progress">): Signers {
  if (entry === undefined) return { signed: progress?.signedBy ?? [], stored: progress?.storedBy ?? [] };
  return {
    signed: entry.actionSigners.map(({ agent }) => agent),
    stored: entry.durabilitySigners.map(({ agent }) => agent),
  };
}

/** A post's times, in milliseconds since the epoch. */
export interface Times {
  /** The backend's time, or this device's for its own post. */
  readonly time: number | undefined;
  /** A date that is only the author's word. */
  readonly claimed: number | undefined;
}

export function timesOf({ receivedAt, at, mine }: Pick<Row, "receivedAt" | "at" | "mine">): Times {
  if (receivedAt === undefined) return mine ? { time: at, claimed: undefined } : { time: undefined, claimed: at };
  const isOff = at !== undefined && Math.abs(at - receivedAt) > SAME_TIME_MS_MAX;
  return { time: receivedAt, claimed: isOff ? at : undefined };
}

/** How a post relates to the other rows. */
export interface Relation {
  /** A report names the post that a reply answers. So does a chat, unless that post stands right above. */
  readonly repliedTo: Row | "not-shown" | undefined;
  /**
   * Whether the post says that its author had not seen the last post of another member above it. She could later deny that it answers
   * that post, so the reader must know.
   */
  readonly isCrossed: boolean;
}

const contexts = /* @__PURE__ */ new WeakMap<Row, PostContext | undefined>();

/** Parses each row only once. */
function contextOf(row: Row): PostContext | undefined {
  if (!contexts.has(row)) contexts.set(row, readContext(row.content));
  return contexts.get(row);
}

/** Returns each row with its relation, in linear time. */
export function withRelations(rows: readonly Row[]): (Relation & { readonly row: Row })[] {
  const indexes = new Map<string | null, number>(rows.map(({ hash }, index) => [hash, index]));
  const lastIndexOf = (hash: string | null): number => indexes.get(hash) ?? -1;
  let lastOfAnother = -1;
  return rows.map((row, index) => {
    const { author, replyTo } = row;
    const above = rows[index - 1];
    if (above?.author !== author) lastOfAnother = index - 1;
    const after = contextOf(row)?.after;
    const isQuoted = replyTo !== undefined && replyTo !== above?.hash;
    return {
      row,
      repliedTo: isQuoted ? (rows[lastIndexOf(replyTo)] ?? "not-shown") : undefined,
      isCrossed: after !== undefined && lastIndexOf(after) < lastOfAnother,
    };
  });
}

/** The start of a text. It never ends inside a character. */
export function shortened(text: string, length: number): string {
  return text.length <= length ? text : `${text.slice(0, length).replace(/\p{Surrogate}$/u, "")}…`;
}
