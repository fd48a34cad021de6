/**
 * Draws the supplied files that are pictures. All are drawn before the report is shown, because printing cannot wait
 * for one.
 */
import { drawPicture, type PictureCheck, type Report, type ReportedFile } from "@conclave/client/verify";
import { element } from "../shared/dom.js";

/** Each keeps up to 2.6 MB. */
const PICTURES_MAX = 100;
/** What style.css gives a picture. */
const BOX = { width: 400, height: 400 };

/** What stands below a file's line: its picture, or why that is missing. */
export type Pictures = ReadonlyMap<ReportedFile, HTMLElement>;

const REJECTIONS: Record<Exclude<PictureCheck, "picture" | "no-picture">, string> = {
  "too-large": "This picture is too large to show here.",
  damaged: "This file cannot be shown as a picture.",
};

const note = (text: string): HTMLElement => element("p", { class: "quiet" }, text);

/** The frame and its caption keep a picture from posing as a part of the report. */
function figure({ number }: ReportedFile, canvas: HTMLElement): HTMLElement {
  const caption = `File ${number}, shown as a still picture. It may look different at another size, and there is no proof that any member looked at it.`;
  return element("figure", { class: "picture" }, element("figcaption", { class: "quiet" }, caption), canvas);
}

/** Draws only files that match their message, and each once: a liar can name one file thousands of times. */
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
