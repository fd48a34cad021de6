/**
 * Chooses the status label that an item in the conversation list shows instead of its time. There is space for only
 * one. Does no I/O.
 */
import type { ConversationSummary } from "../../../conversations/rules/types.js";

/** The status of an item in the conversation list. Each value is also the key of its label in `ChatLabels`. */
type LineStatus = "hasUnsent" | "isEnded" | "earlierDevice" | "isNeedingYou" | "isInvitation";

interface LineFacts {
  readonly hasFailed: boolean;
  readonly isEarlier: boolean;
  readonly needsYou: boolean;
}

export function lineStatusOf(
  { isEnded, isInvitation }: ConversationSummary,
  { hasFailed, isEarlier, needsYou }: LineFacts,
): LineStatus | undefined {
  if (hasFailed) return "hasUnsent";
  if (isEnded) return "isEnded";
  if (isEarlier && !isInvitation) return "earlierDevice";
  if (needsYou) return "isNeedingYou";
  return isInvitation ? "isInvitation" : undefined;
}
