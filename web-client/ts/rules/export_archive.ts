/**
 * The layout of an *archive*: a ZIP file with an export and its attachments. Only the export's signatures vouch for its
 * contents, so a reader checks each file against the attachment that its path names. Does no I/O.
 */
import { safeFileName } from "./content/file_name.js";

export const EXPORT_ENTRY = "conversation.jsonl";
const ATTACHMENTS_FOLDER = "attachments";

/** The most that an archive's attachments may add up to. */
export const ARCHIVE_BYTES_MAX = 2 ** 31;
export const ARCHIVE_FILES_MAX = 10_000;

/** Returns the path of an attachment, given the numbers that the report has for its message and for it. */
export const attachmentEntry = (message: number, number: number, name: string): string =>
  `${ATTACHMENTS_FOLDER}/${message}-${number}/${safeFileName(name)}`;

/** Returns the numbers, as in `3-1`, of the attachment that a path claims to be, if it does. */
export function placeOfEntry(path: string): string | undefined {
  const [folder, place] = path.split(/[/\\]/).slice(-3);
  return folder === ATTACHMENTS_FOLDER && /^\d+-\d+$/.test(place ?? "") ? place : undefined;
}

/** Returns what an entry is. An archive that was unpacked and packed again can have a top folder, and system files. */
export function classifyEntry(path: string): "export" | "attachment" | "other" {
  const name = path.split(/[/\\]/).at(-1) ?? "";
  if (/^(?:\._.*|\.ds_store|thumbs\.db|desktop\.ini|)$/i.test(name)) return "other";
  return /\.jsonl$/i.test(name) && placeOfEntry(path) === undefined ? "export" : "attachment";
}
