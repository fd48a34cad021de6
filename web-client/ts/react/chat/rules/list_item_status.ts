/**
 * Chooses the status label that an item in the conversation list shows instead of its time. There is space for only
 * one. Does no I/O.
 */
import type { ConversationSummary } from "../../../conversations/rules/types.js";

/** The status of an item in the conversation list. Each value is also the key of its label in `ChatLabels`. */
type SummaryStatus =
  "statusUnsent" | "statusEnded" | "statusPreviousDevice" | "statusMustBeOnline" | "statusInvitation";

interface SummaryFlags {
  readonly hasUnsent: boolean;
  readonly isEarlier: boolean;
  readonly needsYou: boolean;
}

export function summaryStatus(
  { isEnded, isInvitation }: ConversationSummary,
  { hasUnsent, isEarlier, needsYou }: SummaryFlags,
): SummaryStatus | undefined {
  if (hasUnsent) return "statusUnsent";
  if (isEnded) return "statusEnded";
  if (isEarlier && !isInvitation) return "statusPreviousDevice";
  if (needsYou) return "statusMustBeOnline";
  return isInvitation ? "statusInvitation" : undefined;
}
