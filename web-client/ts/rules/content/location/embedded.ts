/**
 * Finds metadata by its signatures, wherever it is. A phone's JPEG can also contain a thumbnail, a gain map, a depth
 * map, an unedited original and a video, each with its own position, and every maker indexes them differently. Each
 * signature has at least 56 bits, so compressed pixels do not match one by chance.
 */
import { eraseExifPosition } from "./exif.js";
import { eraseMoviePosition } from "./movie.js";
import { expect, type Region } from "./region.js";
import { eraseXmpPosition } from "./xmp.js";

/** The four-byte sequences that may start a signature. */
const START = {
  exif: 0x45786966, // "Exif"
  xmpSegment: 0x68747470, // "http"
  littleEndianTiff: 0x49492a00,
  bigEndianTiff: 0x4d4d002a,
  rdf: 0x3c726466, // "<rdf"
  movie: 0x6d6f6f76, // "moov"
  thermalSegment: 0x464c4952, // "FLIR"
  latitude: 0x4c617469, // "Lati"
  lowerCaseLatitude: 0x6c617469,
  upperCaseLatitude: 0x4c415449,
};
const STARTS = /* @__PURE__ */ new Set(Object.values(START));
/** Whether a given pair of adjacent bytes occurs in any sequence of `STARTS`. */
const IS_IN_START = /* @__PURE__ */ (() => {
  const table = new Uint8Array(1 << 16);
  for (const start of STARTS) for (const shift of [0, 8, 16]) table[(start >> shift) & 0xffff] = 1;
  return table;
})();
const SIGNATURE_BYTES_MIN = 8;

const JPEG_APP1 = 0xffe1;
const XMP_HEADER = "http://ns.adobe.com/xap/1.0/\0";
/** XMP that exceeds one JPEG segment continues in pieces: this header, a digest, the total size, an offset and data. */
const EXTENSION_HEADER = "http://ns.adobe.com/xmp/extension/\0";
const EXTENSION = { digestAt: 35, digestBytes: 32, offsetAt: 71, dataAt: 75 };
const RDF_END = "</rdf:RDF>";
/** How far the end of XMP is searched for if nothing gives its length. */
const BARE_XMP_BYTES_MAX = 1 << 20;

/** The JPEG segments with XMP that a search has found. */
interface XmpSegments {
  readonly packets: Region[];
  /** The pieces of each extension, by its digest. */
  readonly extensions: Map<string, Region[]>;
}

/** Erases the position from an XMP packet, and from the pictures in it. */
export function eraseXmp(xmp: Region): void {
  eraseXmpPosition(xmp, eraseEmbeddedPositions);
}

/** Returns the body of the JPEG APP1 segment whose body starts at `at`, if there is one. */
function segmentAt(data: Region, at: number): Region | undefined {
  return at >= 4 && data.uint(at - 4, 2) === JPEG_APP1 ? data.part(at, data.uint(at - 2, 2) - 2) : undefined;
}

/** Adds `segment` to `found` if it contains XMP, and returns whether it does. */
function collectXmp(segment: Region, found: XmpSegments): boolean {
  const header = segment.text(0, EXTENSION.offsetAt);
  if (header.startsWith(XMP_HEADER)) {
    found.packets.push(segment);
    return true;
  }
  if (!header.startsWith(EXTENSION_HEADER)) return false;
  const digest = segment.text(EXTENSION.digestAt, EXTENSION.digestBytes);
  const pieces = found.extensions.get(digest) ?? [];
  pieces.push(segment);
  found.extensions.set(digest, pieces);
  return true;
}

function eraseXmpSegments(data: Region, { packets, extensions }: XmpSegments): void {
  for (const packet of packets) eraseXmp(packet);
  for (const [digest, pieces] of extensions) {
    pieces.sort((a, b) => a.uint(EXTENSION.offsetAt, 4) - b.uint(EXTENSION.offsetAt, 4));
    const contents = pieces.map((piece) => piece.part(EXTENSION.dataAt));
    if (!data.editJoined(contents, eraseXmp)) continue;
    // The digest covers the erased text, so it would confirm a guess at the position. Readers use it only as a name.
    for (const segment of [...packets, ...pieces]) {
      const at = segment.text().indexOf(digest);
      if (at >= 0) segment.part(at, digest.length).fill("0".charCodeAt(0));
    }
  }
}

/** Handles the signature that may be at `at`, and returns how many bytes need no further search. */
function visit(data: Region, at: number, start: number, found: XmpSegments): number {
  switch (start) {
    case START.exif: {
      const segment = data.uint(at + 4, 1) === 0 && segmentAt(data, at);
      if (!segment) return 0;
      eraseExifPosition(segment);
      // Skip only the TIFF header, because the thumbnail is a JPEG too.
      return 10;
    }
    case START.xmpSegment: {
      const segment = data.text(at, 20) === XMP_HEADER.slice(0, 20) && segmentAt(data, at);
      return segment && collectXmp(segment, found) ? segment.length : 0;
    }
    case START.littleEndianTiff:
    case START.bigEndianTiff:
      if (data.uint(at + 4, 4, start === START.littleEndianTiff) === 8) eraseExifPosition(data.part(at));
      return 0;
    case START.rdf: {
      if (data.text(at, 8) !== "<rdf:RDF") return 0;
      const length = data.text(at, BARE_XMP_BYTES_MAX).indexOf(RDF_END);
      expect(length >= 0);
      eraseXmp(data.part(at, length));
      return length;
    }
    case START.movie:
      if (/mvhd|trak|udta|meta|iods/.test(data.text(at + 8, 4)))
        eraseMoviePosition(data.part(at - 4, data.uint(at - 4, 4) || undefined));
      return 0;
    case START.thermalSegment:
      // FLIR's thermal cameras keep a position in their own binary records.
      expect(data.uint(at + 4, 1) !== 0 || !segmentAt(data, at));
      return 0;
    default:
      // A position in a form that is not understood here, such as a maker's JSON or signed content credentials.
      expect(data.text(at, 8).toLowerCase() !== "latitude");
      return 0;
  }
}

/**
 * Returns the first offset at or after `from` where a signature may start, or -1. A sequence of four bytes contains
 * three adjacent pairs, so testing only every third pair misses none.
 */
function findStart(view: DataView, from: number): number {
  const last = view.byteLength - SIGNATURE_BYTES_MIN;
  for (let first = from; first <= last; first += 3) {
    if (!IS_IN_START[view.getUint16(first + 2)]) continue;
    for (let at = first; at <= Math.min(first + 2, last); at++) if (STARTS.has(view.getUint32(at))) return at;
  }
  return -1;
}

/** Erases the position from all Exif, XMP and MP4 metadata in `data`, which can be a whole JPEG or GIF. */
export function eraseEmbeddedPositions(data: Region): void {
  data.charge(data.length);
  const found: XmpSegments = { packets: [], extensions: new Map() };
  const view = new DataView(data.bytes.buffer, data.bytes.byteOffset, data.length);
  let at = findStart(view, 0);
  while (at >= 0) {
    const handled = visit(data, at, view.getUint32(at), found);
    at = findStart(view, at + Math.max(handled, 1));
  }
  eraseXmpSegments(data, found);
}

/** Erases the position from Exif data, and from the thumbnail and XMP that it can contain. */
export function eraseExif(exif: Region): void {
  eraseExifPosition(exif);
  eraseEmbeddedPositions(exif);
}
