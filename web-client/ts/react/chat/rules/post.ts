/** What a chat says about one post besides its text: how far it is signed, and which time to believe. Does no I/O. */
import type { AgentAddress } from "../../../rules/types.js";
import { signersNeeded } from "../../../conversations/rules/membership.js";
import type { ConversationSnapshot, Row } from "../../../conversations/rules/types.js";

/** An author's date that is this close to the backend's time says nothing more. */
const SAME_TIME_MS_MAX = 300_000;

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

/** How many members must sign a post. That depends on its position, which is not known until it is proposed. */
export function quorumOf({ entry, progress }: Row, members: number): number | undefined {
  if (entry !== undefined) return signersNeeded(members, entry.position === 0);
  return progress?.signedBy.length ? progress.signaturesNeeded : undefined;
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
