/** A line of the list has room for one word in place of its time. This file chooses it. Does no I/O. */
import type { ConversationSummary } from "../../../conversations/rules/types.js";

/** Each is also the key of its words. */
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
