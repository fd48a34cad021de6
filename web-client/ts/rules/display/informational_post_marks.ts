/**
 * Decides which kinds of mark are *notes*, which are routine in honest conversations, rather than warnings. Views and
 * reports pass the answer on as each mark's `isWarning`, so no other code needs to list the kinds.
 */

/** The kinds of note, most serious first. The last three appear only in the report on an export. */
export const NOTES = [
  "overtaking",
  "crossed",
  "reordered",
  "no-context",
  "earlier-date",
  "left-out",
  "unchecked-file",
] as const;
export type InformationalMarkKind = (typeof NOTES)[number];

export const isNoteMarkKind = (kind: string): kind is InformationalMarkKind => NOTES.some((note) => note === kind);
