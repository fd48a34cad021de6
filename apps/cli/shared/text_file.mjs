// Reads the text files that users save. It is separate from `files.mjs`, which must load before `npm install` has run.

import fs from "node:fs";
import { Failure } from "./failure.mjs";
import { formatSize } from "./terminal.mjs";
import { decodeText } from "./text_decoding.mjs";

/** The maximum size of a file of settings or keys. */
const TEXT_FILE_BYTES_MAX = 1024 * 1024;

/**
 * Reads a text file in UTF-8, or in the encoding that its byte order mark names. Throws if it is too large or has
 * invalid bytes. `advice` is the remedy for invalid bytes.
 */
export function readText(/** @type {string} */ file, advice = "save it as UTF-8") {
  const bytes = readStart(file, TEXT_FILE_BYTES_MAX + 1);
  if (bytes.length > TEXT_FILE_BYTES_MAX)
    throw new Failure(`${file} is larger than ${formatSize(TEXT_FILE_BYTES_MAX)}; check that it is the right file`);
  const text = decodeText(bytes);
  if (text === undefined) throw new Failure(`${file} is not valid text; ${advice}`);
  return text;
}

/** Reads up to `bytesMax` bytes of a file. It can be a pipe, whose size is not known in advance. */
function readStart(/** @type {string} */ file, /** @type {number} */ bytesMax) {
  const bytes = Buffer.alloc(bytesMax);
  const descriptor = fs.openSync(file, "r");
  try {
    let length = 0;
    while (length < bytesMax) {
      const count = fs.readSync(descriptor, bytes.subarray(length));
      if (count === 0) break;
      length += count;
    }
    return bytes.subarray(0, length);
  } finally {
    fs.closeSync(descriptor);
  }
}
