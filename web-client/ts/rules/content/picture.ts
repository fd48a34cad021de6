/**
 * A file's name and type are its author's words, and a few bytes can unpack to gigabytes. So the bytes alone decide whether a file is
 * shown as a picture, before a browser decodes them. Start at `checkPicture`.
 *
 * `image-dimensions` reads the format and the size. The other functions refuse the files in which a decoder would find another picture.
 */
import { imageDimensionsFromData } from "image-dimensions";

/** A phone's photo of 50 megapixels fits. Decoding takes four bytes for each pixel. */
export const PICTURE_MAX = { bytes: 16 << 20, pixels: 52_000_000, side: 16_384 };

/** What the bytes of a file are. */
export type PictureCheck =
  /** A PNG, JPEG, GIF or WebP within the limits. */
  | "picture"
  /** One of those, with more than 16 MiB, 52 million pixels, or 16,384 pixels on a side. */
  | "too-large"
  /** One of those that is broken, or that two decoders could read differently. */
  | "damaged"
  /** Any other file, also an SVG. */
  | "no-picture";

interface Size {
  readonly width: number;
  readonly height: number;
}

const GIF = { flagsAt: 10, headerBytes: 13, hasPalette: 0x80, extension: 0x21, frame: 0x2c };

/** A browser enlarges a GIF to hold its first frame, which is the only one that is drawn. */
function firstFrameFits(gif: DataView, { width, height }: Size): boolean {
  const flags = gif.getUint8(GIF.flagsAt);
  const colours = flags & GIF.hasPalette ? 2 << (flags & 7) : 0;
  let at = GIF.headerBytes + 3 * colours;
  while (gif.getUint8(at) === GIF.extension) {
    // A label follows, and then blocks that begin with their length, up to an empty one.
    at += 2;
    while (gif.getUint8(at) > 0) at += 1 + gif.getUint8(at);
    at += 1;
  }
  const right = gif.getUint16(at + 1, true) + gif.getUint16(at + 5, true);
  const bottom = gif.getUint16(at + 3, true) + gif.getUint16(at + 7, true);
  return gif.getUint8(at) === GIF.frame && right <= width && bottom <= height;
}

const JPEG = { prefix: 0xff, startOfScan: 0xda };
const hasLength = (marker: number): boolean => marker >= 0xc0 && (marker < 0xd0 || marker > 0xd9);
const isFrameHeader = (marker: number): boolean => marker >> 4 === 0xc && ![0xc4, 0xc8, 0xcc].includes(marker);

/** The library reads a length after markers that have none. It would then jump over the header that a decoder uses. */
function hasOneFrameHeader(jpeg: DataView): boolean {
  let headers = 0;
  for (let at = 2; ; at += 2 + jpeg.getUint16(at + 2)) {
    // Decoders skip padding between two segments.
    while (jpeg.getUint8(at) !== JPEG.prefix || jpeg.getUint8(at + 1) === JPEG.prefix) at += 1;
    const marker = jpeg.getUint8(at + 1);
    if (marker === JPEG.startOfScan) return headers === 1;
    if (!hasLength(marker)) return false;
    if (isFrameHeader(marker)) headers += 1;
  }
}

const PNG = { signatureBytes: 8, chunkOverhead: 12, IDAT: 0x49444154, acTL: 0x6163544c, fcTL: 0x6663544c };

/** An animated PNG can have a still picture that is none of its frames. Some programs would show that, and others the first frame. */
function hasOneFirstFrame(png: DataView): boolean {
  let isAnimated = false;
  for (let at = PNG.signatureBytes; ; at += PNG.chunkOverhead + png.getUint32(at)) {
    const type = png.getUint32(at + 4);
    if (type === PNG.IDAT) return !isAnimated;
    if (type === PNG.fcTL && isAnimated) return true;
    if (type === PNG.acTL) isAnimated = true;
  }
}

const IS_UNAMBIGUOUS: Partial<Record<string, (file: DataView, size: Size) => boolean>> = {
  png: hasOneFirstFrame,
  jpeg: hasOneFrameHeader,
  gif: firstFrameFits,
  // Its decoder refuses a frame that is larger than the header says.
  webp: () => true,
};

/** The library also parses AVIF and HEIC, which are never shown. It would take seconds, and 800 MB, for a file of nothing but their tables. */
const SIGNATURE = /^(?:\x89PNG\r\n|\xff\xd8\xff|GIF8|RIFF)/;

/** Says whether a browser may decode these bytes. */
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
    // Expected: a RangeError, for a file that ends inside its headers.
    return "damaged";
  }
}
