/**
 * Renders the supplied attachments that are images. They are all rendered before the report is shown, because printing
 * cannot wait for an image to load.
 */
import { drawPicture, type PictureCheck, type Report, type ReportedFile } from "@conclave/client/verify";
import { element } from "../shared/dom.js";

/** The maximum number of pictures to render. Each uses up to 2.6 MB of memory. */
const PICTURES_MAX = 100;
/** The maximum size of a picture, as set in style.css. */
const BOX = { width: 400, height: 400 };

/** The element to show below each attachment's line: its picture, or a note that explains why there is none. */
export type Pictures = ReadonlyMap<ReportedFile, HTMLElement>;

const REJECTIONS: Record<Exclude<PictureCheck, "picture" | "no-picture">, string> = {
  "too-large": "This picture is too large to show here.",
  damaged: "This file cannot be shown as a picture.",
};

const note = (text: string): HTMLElement => element("p", { class: "quiet" }, text);

/** Wraps a picture in a captioned frame, so that it cannot be mistaken for part of the report. */
function figure({ number }: ReportedFile, canvas: HTMLElement): HTMLElement {
  const caption = `File ${number}, shown as a still picture. It may look different at another size, and there is no proof that any member looked at it.`;
  return element("figure", { class: "picture" }, element("figcaption", { class: "quiet" }, caption), canvas);
}

/**
 * Renders the attachments that match their message. Each file is rendered only once, because a malicious member could
 * reference the same file thousands of times.
 */
export async function renderPictures(
  { files }: Report,
  supplied: readonly File[],
  signal: AbortSignal,
): Promise<Pictures> {
  const pictures = new Map<ReportedFile, HTMLElement>();
  const firstUses = new Map<File, ReportedFile>();
  let drawn = 0;
  for (const named of files) {
    const file = supplied[named.supplied ?? -1];
    if (named.status !== "matches" || file === undefined) continue;
    const first = firstUses.get(file);
    if (first !== undefined) {
      if (pictures.has(first)) pictures.set(named, note(`See file ${first.number} of message ${first.message}.`));
    } else if (drawn === PICTURES_MAX) {
      pictures.set(named, note(`This page shows only the first ${PICTURES_MAX} pictures.`));
    } else {
      firstUses.set(file, named);
      const canvas = element("canvas", { role: "img", "aria-label": `File ${named.number}` });
      const check = await drawPicture(file, canvas, BOX, signal);
      if (check === "picture") drawn += 1;
      if (check !== "no-picture")
        pictures.set(named, check === "picture" ? figure(named, canvas) : note(REJECTIONS[check]));
    }
  }
  return pictures;
}
