/**
 * Decides which pictures a chat downloads automatically, and when it redraws one. Showing a picture costs the reader a
 * download and feeds its bytes to the browser's decoder, and a stranger must not be able to trigger either. Does no
 * I/O.
 */
import type { ConversationSnapshot, Row } from "../../../conversations/rules/types.js";
import { isLabelledAsPicture } from "../../../rules/content/file_metadata.js";
import { PICTURE_MAX } from "../../../rules/content/picture.js";
import type { FilePart } from "../../../rules/content/read.js";
import { knownAgents } from "../../../rules/known_agents.js";
import type { Contact } from "../../../rules/types.js";

/**
 * Returns whether a file's name, type and size suggest a picture that is worth downloading. These are only the author's
 * claims, so the bytes decide whether it is shown.
 */
export function looksLikePicture(file: Pick<FilePart, "name" | "type" | "size">): boolean {
  return isLabelledAsPicture(file) && file.size <= PICTURE_MAX.bytes;
}

export const likelyPictures = ({ parts }: Row): FilePart[] =>
  parts.flatMap((part) => (part.kind === "file" && looksLikePicture(part.file) ? [part.file] : []));

/**
 * Returns the pictures that may be downloaded without a click. Each author is judged individually, because a known
 * member can bring a stranger into a group. Pass an empty `contacts` until they have loaded.
 */
export function picturesToAutoDownload(
  { rows, invitation, isBlocked }: Pick<ConversationSnapshot, "rows" | "invitation" | "isBlocked">,
  contacts: readonly Contact[],
): Set<FilePart> {
  const known = knownAgents(contacts);
  const isAccepted = invitation === undefined && !isBlocked;
  // A retired device may have been stolen.
  const trusted = rows.filter(
    ({ mine, author, isRetired }) => !isRetired && (mine || (isAccepted && known.has(author))),
  );
  return new Set(trusted.flatMap(likelyPictures));
}

/** A size in device pixels. */
export interface PixelSize {
  readonly width: number;
  readonly height: number;
}

/** Returns whether `canvas` fits in the available space `room` without the browser skipping any of its pixels. */
export function fitsIn(canvas: PixelSize, room: PixelSize): boolean {
  return canvas.width <= Math.round(room.width) && canvas.height <= Math.round(room.height);
}

function reachesEdge(canvas: PixelSize, room: PixelSize): boolean {
  return canvas.width >= Math.floor(room.width) || canvas.height >= Math.floor(room.height);
}

/**
 * Returns whether a canvas that was drawn for the available space `drawnFor` would have a different size if drawn for
 * `room`.
 */
export function needsRedraw(canvas: PixelSize, drawnFor: PixelSize, room: PixelSize): boolean {
  if (!fitsIn(canvas, room)) return true;
  // A canvas that did not fill its space is already at its maximum resolution.
  return reachesEdge(canvas, drawnFor) && !reachesEdge(canvas, room);
}
