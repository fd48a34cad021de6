/** Removes the position from a PNG file, which is a signature followed by chunks with checksums. */
import { eraseEmbeddedPositions, eraseExif } from "./embedded.js";
import { cleanTextChunk } from "./png_text.js";
import { bytesOf, concatenate, expect, type Region } from "./region.js";

const SIGNATURE_BYTES = 8;
/** The size of a chunk's length, type and checksum. */
const OVERHEAD_BYTES = 12;

function crc32(bytes: Uint8Array): number {
  let crc = ~0;
  for (let at = 0; at < bytes.length; at++) {
    crc ^= bytes[at] ?? 0;
    for (let bit = 0; bit < 8; bit++) crc = (crc >>> 1) ^ (0xedb88320 & -(crc & 1));
  }
  return ~crc;
}

function encodeChunk(type: string, body: Uint8Array): Uint8Array {
  const chunk = concatenate([new Uint8Array(4), bytesOf(type), body, new Uint8Array(4)]);
  const view = new DataView(chunk.buffer);
  view.setUint32(0, body.length);
  view.setInt32(chunk.length - 4, crc32(chunk.subarray(4, -4)));
  return chunk;
}

/** Returns the bytes of `file` without a position. Their length changes if compressed text does. */
export async function cleanPng(file: Region): Promise<Uint8Array<ArrayBuffer>> {
  const output: Uint8Array[] = [];
  let copied = 0;
  let at = SIGNATURE_BYTES;
  for (let type = ""; type !== "IEND" && at < file.length; ) {
    type = file.text(at + 4, 4);
    const body = file.part(at + 8, file.uint(at, 4));
    const end = at + OVERHEAD_BYTES + body.length;
    const { edits } = file;
    let cleaned: Region | undefined = body;
    // zXIf is compressed Exif, which was proposed but never standardised.
    expect(!/zxif/i.test(type));
    if (/exif/i.test(type)) eraseExif(body);
    else if (/tEXt|[zi]TXt/.test(type)) cleaned = await cleanTextChunk(type, body);
    else if (type !== "IDAT" && type !== "fdAT") eraseEmbeddedPositions(body);
    if (file.edits > edits) {
      output.push(file.bytes.subarray(copied, at));
      if (cleaned) output.push(encodeChunk(type, cleaned.bytes));
      copied = end;
    }
    at = end;
  }
  eraseEmbeddedPositions(file.part(at));
  return copied === 0 ? file.bytes : concatenate([...output, file.bytes.subarray(copied)]);
}
