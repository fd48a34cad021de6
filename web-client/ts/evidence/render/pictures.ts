/** Draws the supplied attachments that are pictures, all at once, because printing cannot wait for one. */
import { sha256 } from "../../rules/content/cipher.js";
import { readBlobBytes } from "../../rules/content/file_metadata.js";
import type { PictureCheck } from "../../rules/content/picture.js";
import { invalidOptionsError } from "../../rules/errors.js";
import type { ReportedFile } from "../attachment_matching.js";
import { drawPicture } from "../draw_picture.js";
import type { Report } from "../report.js";
import { element } from "./dom.js";

/** The maximum number of pictures to draw. Each uses up to 2.6 MB of memory. */
const PICTURES_MAX = 100;
/** The maximum size of a picture, as set in styles.ts. */
const BOX = { width: 400, height: 400 };

const REJECTIONS: Record<Exclude<PictureCheck, "picture" | "no-picture">, string> = {
  "too-large": "This picture is too large to show here.",
  damaged: "This file cannot be shown as a picture.",
};

const note = (text: string): HTMLElement => element("p", { class: "report-small" }, text);

/** Wraps a picture in a captioned frame, so that it cannot be mistaken for part of the report. */
function figure({ number }: ReportedFile, canvas: HTMLElement): HTMLElement {
  const caption = `File ${number}, shown as a still picture. It may look different at another size, and there is no proof that any member looked at it.`;
  return element("figure", {}, element("figcaption", { class: "report-small" }, caption), canvas);
}

interface Slot {
  readonly file: Blob;
  /** The element that contains the picture, or the note that replaces it. */
  readonly slot: HTMLElement;
  /** The parent of `slot` on screen, below the attachment's message. */
  readonly home: HTMLElement;
}

/** The pictures of one report. Each attachment that matches a supplied file has a slot, which `draw` fills. */
export class Pictures {
  readonly #slots = new Map<ReportedFile, Slot>();

  constructor({ files }: Report, supplied: readonly Blob[] = []) {
    for (const named of files) {
      const file = supplied[named.supplied ?? -1];
      if (named.status !== "matches" || file === undefined) continue;
      const slot = element("div");
      this.#slots.set(named, { file, slot, home: element("div", {}, slot) });
    }
  }

  /** Returns the element that shows a file's picture on screen. */
  viewOf(file: ReportedFile): HTMLElement | undefined {
    return this.#slots.get(file)?.home;
  }

  /** Moves a file's picture into `parent` until printing ends. A copy would double the pictures' memory. */
  moveWhilePrinting(file: ReportedFile, parent: HTMLElement): void {
    const found = this.#slots.get(file);
    if (found === undefined) return;
    parent.append(found.slot);
    parent.ownerDocument.defaultView?.addEventListener("afterprint", () => found.home.append(found.slot), {
      once: true,
    });
  }

  /** Draws each file only once, because a malicious member could reference the same file thousands of times. */
  async draw(signal: AbortSignal = new AbortController().signal): Promise<void> {
    const firstUses = new Map<Blob, ReportedFile>();
    let drawn = 0;
    for (const [named, { file, slot }] of this.#slots) {
      const first = firstUses.get(file);
      if (first !== undefined) {
        if (this.#slots.get(first)?.slot.hasChildNodes())
          slot.append(note(`See file ${first.number} of message ${first.message}.`));
      } else if (drawn === PICTURES_MAX) {
        slot.append(note(`This report shows only the first ${PICTURES_MAX} pictures.`));
      } else {
        firstUses.set(file, named);
        if ((await drawInto(slot, named, file, signal)) === "picture") drawn += 1;
      }
    }
  }
}

async function drawInto(
  slot: HTMLElement,
  named: ReportedFile,
  file: Blob,
  signal: AbortSignal,
): Promise<PictureCheck> {
  // The report identifies a supplied file only by its index, so another array would put the wrong picture here.
  if ((await sha256(await readBlobBytes(file))) !== named.sha256)
    throw invalidOptionsError("`files` must be the array that was passed to `checkExport`, in the same order");
  const canvas = element("canvas", { role: "img", "aria-label": `File ${named.number}` });
  const check = await drawPicture(file, canvas, BOX, signal);
  if (check !== "no-picture") slot.append(check === "picture" ? figure(named, canvas) : note(REJECTIONS[check]));
  return check;
}
