/**
 * Decides from a file's bytes alone, before the browser decodes them, whether it is shown as a picture. The file's name
 * and type are only its author's claims, and a few bytes can decompress to gigabytes. Start at `checkPicture`.
 *
 * `image-dimensions` reads the format and dimensions. The other functions reject files in which a decoder could find a
 * different picture.
 */
import { imageDimensionsFromData } from "image-dimensions";

/**
 * The size limits for a picture, which allow for a 50-megapixel phone photo. A decoded picture takes four bytes per
 * pixel.
 */
export const PICTURE_MAX = { bytes: 16 << 20, pixels: 52_000_000, side: 16_384 };

/** The result of checking whether a file's bytes are a picture that is safe to decode. */
export type PictureCheck =
  /** A PNG, JPEG, GIF or WebP within the limits. */
  | "picture"
  /** A PNG, JPEG, GIF or WebP that exceeds 16 MiB, 52 million pixels, or 16,384 pixels on a side. */
  | "too-large"
  /** A PNG, JPEG, GIF or WebP that is corrupt, or that two decoders could read differently. */
  | "damaged"
  /** Any other file, including SVG. */
  | "no-picture";

interface Size {
  readonly width: number;
  readonly height: number;
}

const GIF = { flagsAt: 10, headerBytes: 13, hasPalette: 0x80, extension: 0x21, frame: 0x2c };

/**
 * Returns whether a GIF's first frame, the only one that is shown, fits within the declared size. Browsers enlarge a
 * GIF to fit that frame.
 */
function firstFrameFits(gif: DataView, { width, height }: Size): boolean {
  const flags = gif.getUint8(GIF.flagsAt);
  const colours = flags & GIF.hasPalette ? 2 << (flags & 7) : 0;
  let at = GIF.headerBytes + 3 * colours;
  while (gif.getUint8(at) === GIF.extension) {
    // Skip the extension's introducer and label, then its length-prefixed blocks up to the empty terminator.
    at += 2;
    while (gif.getUint8(at) > 0) at += 1 + gif.getUint8(at);
    at += 1;
  }
  const right = gif.getUint16(at + 1, true) + gif.getUint16(at + 5, true);
  const bottom = gif.getUint16(at + 3, true) + gif.getUint16(at + 7, true);
  return gif.getUint8(at) === GIF.frame && right <= width && bottom <= height;
}

const JPEG = { prefix: 0xff, startOfScan: 0xda };
const jpegMarkerHasLength = (marker: number): boolean => marker >= 0xc0 && (marker < 0xd0 || marker > 0xd9);
const isFrameHeader = (marker: number): boolean => marker >> 4 === 0xc && ![0xc4, 0xc8, 0xcc].includes(marker);

/**
 * Returns whether a JPEG has exactly one frame header, and no marker without a length field, before its first scan.
 * `image-dimensions` reads a length even after such markers, so it could skip the header that a decoder uses.
 */
function hasOneFrameHeader(jpeg: DataView): boolean {
  let headers = 0;
  for (let at = 2; ; at += 2 + jpeg.getUint16(at + 2)) {
    // Decoders skip padding between two segments.
    while (jpeg.getUint8(at) !== JPEG.prefix || jpeg.getUint8(at + 1) === JPEG.prefix) at += 1;
    const marker = jpeg.getUint8(at + 1);
    if (marker === JPEG.startOfScan) return headers === 1;
    if (!jpegMarkerHasLength(marker)) return false;
    if (isFrameHeader(marker)) headers += 1;
  }
}

const PNG = { signatureBytes: 8, chunkOverhead: 12, IDAT: 0x49444154, acTL: 0x6163544c, fcTL: 0x6663544c };

/**
 * Returns whether all decoders show the same first image for a PNG. An animated PNG can have a still image that is not
 * one of its frames, in which case some programs show that image and others the first frame.
 */
function hasUnambiguousFirstFrame(png: DataView): boolean {
  let isAnimated = false;
  for (let at = PNG.signatureBytes; ; at += PNG.chunkOverhead + png.getUint32(at)) {
    const type = png.getUint32(at + 4);
    if (type === PNG.IDAT) return !isAnimated;
    if (type === PNG.fcTL && isAnimated) return true;
    if (type === PNG.acTL) isAnimated = true;
  }
}

const IS_UNAMBIGUOUS: Partial<Record<string, (file: DataView, size: Size) => boolean>> = {
  png: hasUnambiguousFirstFrame,
  jpeg: hasOneFrameHeader,
  gif: firstFrameFits,
  // No check is needed, because the WebP decoder rejects a frame that is larger than the header declares.
  webp: () => true,
};

/**
 * Matches the file signatures of the supported formats. It keeps AVIF and HEIC, which are never shown, away from
 * `image-dimensions`, which would take seconds and 800 MB to parse a file consisting only of their tables.
 */
const SIGNATURE = /^(?:\x89PNG\r\n|\xff\xd8\xff|GIF8|RIFF)/;

/** Checks whether a file's bytes are a picture that a browser can safely decode. */
export function checkPicture(bytes: Uint8Array): PictureCheck {
  if (!SIGNATURE.test(String.fromCharCode(...bytes.subarray(0, 6)))) return "no-picture";
  try {
    const header = imageDimensionsFromData(bytes);
    const isUnambiguous = header && IS_UNAMBIGUOUS[header.type];
    if (header === undefined || isUnambiguous === undefined) return "no-picture";
    const pixels = header.width * header.height;
    const side = Math.max(header.width, header.height);
    if (bytes.length > PICTURE_MAX.bytes || pixels > PICTURE_MAX.pixels || side > PICTURE_MAX.side) return "too-large";
    const file = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    return pixels > 0 && isUnambiguous(file, header) ? "picture" : "damaged";
  } catch {
    // Expected: reading past the end throws a RangeError if the file is truncated within its headers.
    return "damaged";
  }
}
