// Builds pictures that record where they were taken, in the ways that phones and editors store a position.

import { crc32 } from "node:zlib";
import { PICTURES } from "./pictures.mjs";

/** @typedef {Uint8Array | string} Part A string stands for its Latin-1 bytes. */

/** @param {Part[]} parts */
export const join = (...parts) =>
  Buffer.concat(parts.map((part) => (typeof part === "string" ? Buffer.from(part, "latin1") : part)));

/** Encodes an unsigned integer of `size` bytes. @param {number} value @param {number} size */
export function uint(value, size, isLittleEndian = false) {
  const bytes = Buffer.from(value.toString(16).padStart(16, "0"), "hex").subarray(8 - size);
  return isLittleEndian ? bytes.reverse() : bytes;
}

/** The digits that all coordinates in these files contain, as text or as the numerator of their seconds. */
export const DIGITS = 29_173_846;
/** The time at which the pictures were taken. */
export const TAKEN = "2026:05:17 14:03:59";

/** Returns whether uncompressed bytes contain any of these files' coordinates. @param {Uint8Array} bytes */
export const hasPosition = (bytes) =>
  [String(DIGITS), uint(DIGITS, 4), uint(DIGITS, 4, true)].some((mark) => Buffer.from(bytes).includes(mark));

/** Where `exif` puts the GPS directory, and the entry that links to it. */
export const EXIF_LAYOUT = { gpsLinkAt: 34, gpsAt: 50 };

/**
 * Returns Exif data with an orientation, a time and a GPS directory.
 * @param {{ isLittleEndian?: boolean, position?: "known" | "zero" | "empty", thumbnail?: Part }} [options]
 */
export function exif({ isLittleEndian = false, position = "known", thumbnail = "" } = {}) {
  const number = (/** @type {number} */ value, size = 4) => uint(value, size, isLittleEndian);
  /** @type {(tag: number, type: number, count: number, value: Part) => Buffer} */
  const entry = (tag, type, count, value) => join(number(tag, 2), number(type, 2), number(count), value);
  const directory = (/** @type {Buffer[]} */ entries) => join(number(entries.length, 2), ...entries, number(0));
  const angle = (/** @type {number} */ degrees) =>
    join(...(position === "known" ? [degrees, 1, 51, 1, DIGITS, 1e6] : [0, 1, 0, 1, 0, 1]).map((n) => number(n)));
  const valuesAt = 128;
  const gps = [
    entry(0, 1, 4, "\x02\x02\0\0"),
    entry(1, 2, 2, "N\0\0\0"),
    entry(2, 5, 3, number(valuesAt + 20)),
    entry(3, 2, 2, "E\0\0\0"),
    entry(4, 5, 3, number(valuesAt + 44)),
    entry(29, 2, 11, number(valuesAt + 68)),
  ];
  const directories = join(
    isLittleEndian ? "II*\0" : "MM\0*",
    number(8),
    directory([
      entry(0x112, 3, 1, join(number(6, 2), "\0\0")),
      entry(0x132, 2, 20, number(valuesAt)),
      entry(0x8825, 4, 1, number(EXIF_LAYOUT.gpsAt)),
    ]),
    directory(position === "empty" ? [] : gps),
  );
  const angles = position === "empty" ? Buffer.alloc(48) : join(angle(48), angle(2));
  return join(Buffer.concat([directories], valuesAt), `${TAKEN}\0`, angles, "2026:05:17\0\0", thumbnail);
}

/** Returns an XMP packet with the given attributes and elements. By default it has a position in each. */
export const xmp = (
  attributes = `exif:GPSLatitude="48,51.${DIGITS}N"`,
  elements = `<exif:GPSLongitude>2,17.${DIGITS}E</exif:GPSLongitude>`,
) =>
  `<x:xmpmeta xmlns:x="adobe:ns:meta/"><rdf:RDF xmlns:rdf="http://www.w3.org/1999/02/22-rdf-syntax-ns#">
<rdf:Description xmlns:exif="http://ns.adobe.com/exif/1.0/" ${attributes} exif:DateTimeOriginal="2026-05-17T14:03:59">
${elements}</rdf:Description></rdf:RDF></x:xmpmeta>`;

/** Returns a JPEG segment. @param {number} marker @param {Part[]} parts */
export const segment = (marker, ...parts) =>
  join(uint(0xff00 + marker, 2), uint(join(...parts).length + 2, 2), ...parts);
/** @param {Part} data */
export const exifSegment = (data) => segment(0xe1, "Exif\0\0", data);
/** @param {Part} packet */
export const xmpSegment = (packet) => segment(0xe1, "http://ns.adobe.com/xap/1.0/\0", packet);
/** Returns a JPEG whose only metadata is `segments`. @param {Part[]} segments */
export const jpeg = (...segments) =>
  join("\xff\xd8", ...segments, PICTURES.jpeg.subarray(4 + PICTURES.jpeg.readUInt16BE(4)));

/** @param {string} type @param {Part[]} parts */
export const pngChunk = (type, ...parts) =>
  join(uint(join(...parts).length, 4), type, ...parts, uint(crc32(join(type, ...parts)), 4));
/** Returns a PNG with `chunks` after its header. @param {Part[]} chunks */
export const png = (...chunks) => join(PICTURES.png.subarray(0, 33), ...chunks, PICTURES.png.subarray(33));

/** @param {string} type @param {Part} body */
export const webpChunk = (type, body) => join(type, uint(body.length, 4, true), body, "\0".repeat(body.length % 2));
/** Returns a WebP with `chunks` after its frames. @param {Part[]} chunks */
export function webp(...chunks) {
  const file = webpChunk("RIFF", join(PICTURES.webp.subarray(8), ...chunks));
  // Set the flags that announce Exif and XMP.
  file.writeUInt8(file.readUInt8(20) | 0x0c, 20);
  return file;
}

/** Returns a box of an MP4, HEIC or AVIF file. @param {string} type @param {Part[]} parts */
export const box = (type, ...parts) => join(uint(join(...parts).length + 8, 4), type, ...parts);

/** Returns an MP4 without frames, whose movie box contains `boxes`. @param {Part[]} boxes */
export const mp4 = (...boxes) =>
  join(box("ftyp", "mp42\0\0\0\0isom"), box("mdat", "frames"), box("moov", box("mvhd", Buffer.alloc(100)), ...boxes));

/** A position in the notation that videos use. */
export const ISO_6709 = `+48.${DIGITS}+002.${DIGITS}/`;

/**
 * Returns a HEIC or AVIF container with items of metadata but no pixels. With `pieces`, each item is stored in that
 * many extents, last first. `inMeta` stores them in the `idat` box, which needs a `version` of at least 1.
 * @param {{ type: string, data: Part }[]} items `type` continues with the item's name and content type.
 */
export function heif(items, { brand = "heic", version = 1, fieldBytes = 4, pieces = 1, inMeta = false } = {}) {
  const idBytes = version === 2 ? 4 : 2;
  const ftyp = box("ftyp", brand, "\0\0\0\0mif1");
  const indexBytes = version === 2 ? 4 : 0;
  let stored = join();
  const locations = items.map(({ data }, index) => {
    const size = Math.ceil(data.length / pieces);
    const extents = [];
    for (let piece = pieces - 1; piece >= 0; piece--) {
      const bytes = join(data).subarray(piece * size, (piece + 1) * size);
      extents.unshift(join(uint(0, indexBytes), uint(stored.length, fieldBytes), uint(bytes.length, fieldBytes)));
      stored = join(stored, bytes);
    }
    const method = uint(Number(inMeta), version === 0 ? 0 : 2);
    const base = uint(inMeta ? 0 : ftyp.length + 8, fieldBytes);
    return join(uint(index + 1, idBytes), method, "\0\0", base, uint(pieces, 2), ...extents);
  });
  const sizes = uint(fieldBytes * 0x1110 + indexBytes, 2);
  const entries = items.map(({ type }, index) =>
    box("infe", version === 2 ? "\x03\0\0\0" : "\x02\0\0\0", uint(index + 1, idBytes), "\0\0", type, "\0"),
  );
  const meta = box(
    "meta",
    "\0\0\0\0",
    box("hdlr", Buffer.alloc(8), "pict", Buffer.alloc(13)),
    box("iinf", "\0\0\0\0", uint(items.length, 2), ...entries),
    box("iloc", uint(version, 1), "\0\0\0", sizes, uint(items.length, idBytes), ...locations),
    inMeta ? box("idat", stored) : "",
  );
  return join(ftyp, box("mdat", inMeta ? "" : stored), meta);
}

/** @param {Part} data */
export const exifItem = (data) => ({ type: "Exif", data: join(uint(6, 4), "Exif\0\0", data) });
/** @param {Part} data */
export const xmpItem = (data) => ({ type: "mime\0application/rdf+xml", data });

/** A picture in each format, with a position in both its Exif and its XMP. Browsers can decode the first three. */
export const LOCATED = {
  jpeg: jpeg(exifSegment(exif()), xmpSegment(xmp())),
  png: png(pngChunk("eXIf", exif()), pngChunk("iTXt", "XML:com.adobe.xmp\0\0\0\0\0", xmp())),
  webp: webp(webpChunk("EXIF", exif()), webpChunk("XMP ", xmp())),
  heic: heif([exifItem(exif()), xmpItem(xmp())]),
  avif: heif([exifItem(exif()), xmpItem(xmp())], { brand: "avif" }),
};

/** A video with a position. */
export const VIDEO = mp4(box("udta", box("\xa9xyz", uint(ISO_6709.length, 2), "\x15\xc7", ISO_6709)));

/** A TIFF with a position, which is a format that is not cleaned. */
export const UNCLEANABLE = exif();
