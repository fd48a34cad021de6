/**
 * Derives a file's metadata for a post from a `Blob`. A post needs both a name and a valid media type, and a blob may
 * have neither.
 */
import { ConclaveError } from "../errors.js";
import { describeError } from "../util/foreign_error.js";
import { isMediaType } from "./field_validators.js";
import { safeFileName } from "./file_name.js";
import type { FilePart } from "./read.js";
import type { Bytes } from "../util/bytes.js";

export const UNKNOWN_TYPE = "application/octet-stream";

/**
 * Returns the name and media type under which a blob is attached to a post. The default name is sanitised, because
 * recipients show a warning for a name that they have to sanitise themselves.
 */
export function fileMetadata(
  blob: Blob,
  name = safeFileName((blob as Partial<File>).name || ""),
): Pick<FilePart, "name" | "type"> {
  return { name, type: blob.type.split(";", 1).find(isMediaType) ?? UNKNOWN_TYPE };
}

/** Returns whether a file's name or type claims that it is a picture in a format that the chat can show. */
export function isLabelledAsPicture({ name, type }: Pick<FilePart, "name" | "type">): boolean {
  return /^image\/(?:gif|jpeg|png|webp)$/.test(type) || /\.(?:gif|jpe?g|png|webp)$/i.test(name);
}

/**
 * Reads a file into memory.
 *
 * @throws {@link client!ConclaveError ConclaveError} `invalid-options` if the file cannot be read.
 */
export async function readBlobBytes(blob: Blob): Promise<Bytes> {
  try {
    return new Uint8Array(await blob.arrayBuffer());
  } catch (cause) {
    throw new ConclaveError("invalid-options", `the file cannot be read: ${describeError(cause)}`, { cause });
  }
}
