/**
 * Computes the metadata that a chat shows for a post: its signing progress, and which of its timestamps to trust. Does
 * no I/O.
 */
import type { AgentAddress } from "../../../rules/types.js";
import { signersNeeded } from "../../../conversations/rules/membership.js";
import type { ConversationSnapshot, Row } from "../../../conversations/rules/types.js";

/**
 * The largest difference between the author's claimed time and the backend's time at which only the backend's is shown.
 */
const SAME_TIME_MS_MAX = 300_000;

/** Returns whether the conversation has at least one certified post. */
export const hasHistory = ({ rows, hasOlder }: ConversationSnapshot): boolean =>
  hasOlder || rows.some(({ status }) => status === "certified");

/** The members that have signed a post, and those that have stored it. */
export interface Signers {
  readonly signed: readonly AgentAddress[];
  readonly stored: readonly AgentAddress[];
}

export function postSigners({ entry, progress }: Pick<Row, "entry" | "progress">): Signers {
  if (entry === undefined) return { signed: progress?.signedBy ?? [], stored: progress?.storedBy ?? [] };
  return {
    signed: entry.actionSigners.map(({ agent }) => agent),
    stored: entry.durabilitySigners.map(({ agent }) => agent),
  };
}

/**
 * Returns how many members must sign a post, or `undefined` until the post is proposed. The number depends on the
 * post's position, because a conversation's first post needs every member.
 */
export function requiredSignerCount({ entry, progress }: Row, members: number): number | undefined {
  if (entry !== undefined) return signersNeeded(members, entry.position === 0);
  return progress?.signedBy.length ? progress.signaturesNeeded : undefined;
}

/** A post's times, in milliseconds since the epoch. */
export interface PostTimes {
  /**
   * The time at which the backend received the post or, for the user's own post, the time by the sending device's
   * clock.
   */
  readonly time: number | undefined;
  /** The unverified time claimed by the author, if it differs noticeably from `time` or `time` is unknown. */
  readonly claimed: number | undefined;
}

export function postTimes({ receivedAt, at, mine }: Pick<Row, "receivedAt" | "at" | "mine">): PostTimes {
  if (receivedAt === undefined) return mine ? { time: at, claimed: undefined } : { time: undefined, claimed: at };
  const isOff = at !== undefined && Math.abs(at - receivedAt) > SAME_TIME_MS_MAX;
  return { time: receivedAt, claimed: isOff ? at : undefined };
}
