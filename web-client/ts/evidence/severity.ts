/** Classifies the doubts about a valid file as warnings, an open end, or notes. The verdict follows from that. */
import type { Doubt } from "./finding.js";

/**
 * What a doubt does to the verdict.
 *
 * - `warning`: the file is yellow at best.
 * - `open-end`: the file is grey at best, because not every member has confirmed where it ends.
 * - `note`: nothing. A note describes one message, and honest conversations have them every day.
 */
export type Severity = "warning" | "open-end" | "note";

/** The doubts that are only notes, the gravest first. */
export const NOTES = ["overtaking", "crossed", "reordered", "no-context", "unchecked-file"] as const;
export type Note = (typeof NOTES)[number];

export const isNote = (doubt: Doubt): doubt is Note => NOTES.some((note) => note === doubt);

/** Returns the highest severity among some doubts, such as those of a finding. An empty list gives `note`. */
export function severityOf(doubts: readonly Doubt[]): Severity {
  if (doubts.every(isNote)) return "note";
  return doubts.every((doubt) => isNote(doubt) || doubt === "open-end" || doubt === "unsigned")
    ? "open-end"
    : "warning";
}
