/**
 * Classifies each concern about a valid export as a warning, an open end (the file may be incomplete) or a harmless
 * note. The verdict is derived from this classification.
 */
import { isNoteMarkKind } from "../rules/display/informational_post_marks.js";
import type { Concern } from "./finding_types.js";

/**
 * The effect of a concern on an export's verdict.
 *
 * - `warning`: the verdict is yellow at best.
 * - `open-end`: the verdict is grey at best, because not every member has confirmed where the file ends.
 * - `note`: no effect. A note describes a single message, and notes are routine in honest conversations.
 */
export type Severity = "warning" | "open-end" | "note";

/** Returns the highest severity among `concerns`, such as those of a finding, or `note` if the list is empty. */
export function severityOf(concerns: readonly Concern[]): Severity {
  if (concerns.every(isNoteMarkKind)) return "note";
  return concerns.every((concern) => isNoteMarkKind(concern) || concern === "open-end" || concern === "unsigned")
    ? "open-end"
    : "warning";
}
