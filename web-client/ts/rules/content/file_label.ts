/** A blob may lack a name or have an invalid type, and a post needs both. This file reads what a post says about a file out of a blob. */
import { ConclaveError } from "../errors.js";
import { describeError } from "../util/foreign_error.js";
import { isMediaType } from "./fields.js";
import { safeFileName } from "./file_name.js";
import type { FilePart } from "./read.js";
import type { Bytes } from "../util/bytes.js";

export const UNKNOWN_TYPE = "application/octet-stream";

/** The name and the type that a post gives a file. Readers mark a name that they must change, so an honest author changes it first. */
export function labelOf(
  blob: Blob,
  name = safeFileName((blob as Partial<File>).name || ""),
): Pick<FilePart, "name" | "type"> {
  return { name, type: blob.type.split(";", 1).find(isMediaType) ?? UNKNOWN_TYPE };
}

/** Reads a file into memory. @throws {@link client!ConclaveError ConclaveError} `invalid-options` */
export async function bytesOf(blob: Blob): Promise<Bytes> {
  try {
    return new Uint8Array(await blob.arrayBuffer());
  } catch (cause) {
    throw new ConclaveError("invalid-options", `the file cannot be read: ${describeError(cause)}`, { cause });
  }
}
