/**
 * Decides which files can be attached to a draft. A user can choose, drop or paste anything, and should not have to
 * press "Send" to find out that a post cannot carry it. Does no I/O.
 */
import { FILE_BYTES_MAX } from "../../../rules/content/field_validators.js";

/**
 * The maximum number of files per post. A post contains each file's metadata, and with the longest names and types,
 * this many files use about half of its size limit.
 */
export const ATTACHMENTS_MAX = 20;

/**
 * A file that the user has chosen, dropped or pasted. Browsers also represent a folder as a `File`, which fails only
 * when it is read.
 */
export interface AttachmentCandidate {
  readonly file: File;
  readonly isFolder: boolean;
}

export type RejectionReason = "folder" | "too-large" | "too-many";

/** The files that could not be attached, grouped by reason. */
export type RejectedFilesByReason = ReadonlyMap<RejectionReason, readonly File[]>;

function rejectionReason({ file, isFolder }: AttachmentCandidate, attached: number): RejectionReason | undefined {
  if (isFolder) return "folder";
  if (file.size > FILE_BYTES_MAX) return "too-large";
  return attached >= ATTACHMENTS_MAX ? "too-many" : undefined;
}

/**
 * Returns the `attached` files plus every `offered` file that the post can carry, along with the files that were
 * rejected.
 */
export function addFiles(
  attached: readonly File[],
  offered: readonly AttachmentCandidate[],
): { files: File[]; rejections: RejectedFilesByReason } {
  const files = [...attached];
  const rejections = new Map<RejectionReason, File[]>();
  for (const one of offered) {
    const reason = rejectionReason(one, files.length);
    if (reason === undefined) files.push(one.file);
    else if (rejections.has(reason)) rejections.get(reason)?.push(one.file);
    else rejections.set(reason, [one.file]);
  }
  return { files, rejections };
}

/**
 * Returns whether a paste should be treated as text rather than files. The clipboard can contain both: office apps add
 * a picture of the copied text, and file managers add the path of the copied file.
 */
export function isTextPaste(text: string, [first, ...others]: readonly File[]): boolean {
  if (first === undefined) return true;
  const isOnePicture = others.length === 0 && first.type.startsWith("image/");
  return isOnePicture && text.trim() !== "" && !text.trim().endsWith(first.name);
}
