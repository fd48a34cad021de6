/** Recognises the files that can record where they were made, without loading the code that removes the position. */

/** A kind of picture from which the position can be removed, or `other` for a video or any other such picture. */
export type MediaFormat = "jpeg" | "png" | "webp" | "gif" | "heif" | "other";

/* oxlint-disable no-control-regex -- File signatures are binary. */
const SIGNATURES: readonly (readonly [MediaFormat, RegExp])[] = [
  ["jpeg", /^\xff\xd8\xff/],
  ["png", /^\x89PNG/],
  ["webp", /^RIFF....WEBP/s],
  ["gif", /^GIF8[79]a/],
  // HEIC and AVIF name one of these brands.
  ["heif", /^\0...ftyp(?:....){0,8}(?:m[is]f1|hei[cx]|avi[fs])/s],
  // MP4 other than audio, QuickTime, JPEG XL and JPEG 2000.
  ["other", /^(?:\0...(?:ftyp(?!M4[ABP])|moov|wide|free|skip|JXL |jP {2})|....mdat\0|\0...mdat|\xff\n)/s],
  // TIFF, cameras' raw formats and Photoshop.
  ["other", /^(?:II[*+U\x1a]\0|MM\0[*+]|(?:IIR[OS]|MMOR).?\0|FUJIFILMCCD|FOVb|\0MRM|8BPS\0)/s],
  // WebM, AVI, Windows Media, Flash, MXF, Theora, and MPEG program and transport streams.
  ["other", /^(?:\x1aE\xdf\xa3|RIFF....AVI |0&\xb2u|FLV\x01|\x06\x0e\+4|OggS.*theora|\0\0\x01\xba)/s],
  ["other", /^(?=.*\0)(?:(?:G.{187}){2}G|....(?:G.{191}){2}G)/s],
];
/* oxlint-enable no-control-regex */

/** Returns a file's format from its first 512 bytes, or `undefined` if it is not a picture or video with metadata. */
export function mediaFormat(bytes: Uint8Array): MediaFormat | undefined {
  const start = String.fromCharCode(...bytes.subarray(0, 512));
  return SIGNATURES.find(([, signature]) => signature.test(start))?.[0];
}
