/**
 * Removes the position from a picture without decoding it, so its pixels, orientation, colour profile and times stay as
 * they are. The coordinates are overwritten, and not just unlinked. Names of places, such as a caption's city, stay.
 *
 * Few files need this code, so import it dynamically after asking `mediaFormat`.
 */
import { eraseEmbeddedPositions } from "./embedded.js";
import { eraseHeifPosition } from "./heif.js";
import { mediaFormat } from "./media_format.js";
import { cleanPng } from "./png.js";
import { Region } from "./region.js";
import { eraseWebpPosition } from "./webp.js";

/** The result of trying to remove the position from a file. */
export type LocationRemoval =
  /** The file is a picture without a position, or is not a picture or video. */
  | { readonly outcome: "absent" }
  /** The file had a position, and `bytes` is a copy without it. */
  | { readonly outcome: "removed"; readonly bytes: Uint8Array<ArrayBuffer> }
  /** The file may have a position: it is a video, or a picture that is damaged, too complex or in another format. */
  | { readonly outcome: "unknown" };

const ERASE_IN_PLACE = {
  jpeg: eraseEmbeddedPositions,
  gif: eraseEmbeddedPositions,
  webp: eraseWebpPosition,
  heif: eraseHeifPosition,
};

/**
 * Removes the position from a JPEG, HEIC, PNG, WebP, AVIF or GIF file, which it recognises by its bytes. Never rejects
 * or changes `bytes`, and takes time linear in their length.
 */
export async function removeLocation(bytes: Uint8Array): Promise<LocationRemoval> {
  const format = mediaFormat(bytes);
  if (format === undefined) return { outcome: "absent" };
  if (format === "other") return { outcome: "unknown" };
  try {
    const file = new Region(new Uint8Array(bytes));
    let cleaned = file.bytes;
    if (format === "png") cleaned = await cleanPng(file);
    else ERASE_IN_PLACE[format](file);
    return file.edits > 0 ? { outcome: "removed", bytes: cleaned } : { outcome: "absent" };
  } catch {
    // Expected: the parsers throw whenever they cannot be sure that no position remains.
    return { outcome: "unknown" };
  }
}
