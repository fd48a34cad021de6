/** Erases the position from a WebP file, which is a header followed by chunks. */
import { eraseEmbeddedPositions, eraseExif, eraseXmp } from "./embedded.js";
import type { Region } from "./region.js";

const FILE_HEADER_BYTES = 12;
const CHUNK_HEADER_BYTES = 8;
const PIXEL_CHUNKS = ["VP8 ", "VP8L", "ALPH", "ANMF"];

/** Erases the position from the chunks of `file`, and from anything that follows them. */
export function eraseWebpPosition(file: Region): void {
  const end = Math.min(CHUNK_HEADER_BYTES + file.uint(4, 4, true), file.length);
  let at = FILE_HEADER_BYTES;
  while (at + CHUNK_HEADER_BYTES <= end) {
    const type = file.text(at, 4);
    const body = file.part(at + CHUNK_HEADER_BYTES, file.uint(at + 4, 4, true));
    if (type === "EXIF") eraseExif(body);
    else if (type === "XMP ") eraseXmp(body);
    else if (!PIXEL_CHUNKS.includes(type)) eraseEmbeddedPositions(body);
    at += CHUNK_HEADER_BYTES + body.length + (body.length % 2);
  }
  if (at < file.length) eraseEmbeddedPositions(file.part(at));
}
