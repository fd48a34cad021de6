/**
 * Draws attached pictures, for both the chat and the report (decision 0087). A picture must look the same to a member
 * as to the reader of a report. An `<img>` cannot guarantee that, because it plays animations and lets the page's
 * background show through.
 */
import { readBlobBytes } from "../rules/content/file_metadata.js";
import { checkPicture, type PictureCheck } from "../rules/content/picture.js";
import { Semaphore } from "../rules/util/semaphore.js";

/** The maximum width or height of a drawn picture, in pixels, which limits its memory use to 2.6 MB. */
const DRAWN_SIDE_MAX = 800;
/**
 * The maximum width or height of the chat's single enlarged picture, in pixels, which limits its memory use to 26 MB.
 */
const ENLARGED_SIDE_MAX = 2_560;

/** Limits a page to decoding one picture at a time, because decoding the largest permitted picture takes 208 MB. */
const decoding = /* @__PURE__ */ new Semaphore(1);

/** The size at which a canvas is displayed, in CSS pixels. */
interface DisplaySize {
  readonly width: number;
  readonly height: number;
}

/**
 * Scales `bitmap` down to fit `box` and `sideMax`, and closes the original. `drawImage` is not used for this, because
 * in Firefox it skips pixels regardless of the requested quality.
 */
function shrink(bitmap: ImageBitmap, box: DisplaySize, sideMax: number): Promise<ImageBitmap> {
  const fit = devicePixelRatio * Math.min(box.width / bitmap.width, box.height / bitmap.height);
  const scale = Math.min(1, fit, sideMax / Math.max(bitmap.width, bitmap.height));
  const resizeWidth = Math.max(1, Math.round(bitmap.width * scale));
  const resizeHeight = Math.max(1, Math.round(bitmap.height * scale));
  return createImageBitmap(bitmap, { resizeWidth, resizeHeight, resizeQuality: "high" }).finally(() => bitmap.close());
}

function paint(bitmap: ImageBitmap, canvas: HTMLCanvasElement): void {
  canvas.width = bitmap.width;
  canvas.height = bitmap.height;
  // `willReadFrequently` keeps the pixels off the GPU, where they can be lost.
  const context = canvas.getContext("2d", { willReadFrequently: true }) as CanvasRenderingContext2D;
  context.fillStyle = "white";
  context.fillRect(0, 0, canvas.width, canvas.height);
  context.drawImage(bitmap, 0, 0);
}

/**
 * Draws an untrusted PNG, JPEG, GIF or WebP file the way `<Chat>` does: uncropped, on a white background, and with only
 * its first frame. The format is detected from the file's bytes. The canvas is resized to the picture's aspect ratio,
 * with at most 800 pixels per side. Nothing is drawn unless the result is `picture`.
 *
 * `box` is the space that the page gives the canvas. It matters because a browser shrinks a larger canvas by skipping
 * pixels, and a dishonest sender can hide a different picture in the pixels that remain.
 *
 * @throws the signal's reason, or `invalid-options` if the file cannot be read.
 */
export function drawPicture(
  file: Blob,
  canvas: HTMLCanvasElement,
  box: DisplaySize,
  signal: AbortSignal,
): Promise<PictureCheck> {
  return draw(file, canvas, box, DRAWN_SIDE_MAX, signal);
}

/** Like {@link drawPicture}, with enough pixels to fill a window. Use it for only one picture at a time. */
export function drawEnlargedPicture(
  file: Blob,
  canvas: HTMLCanvasElement,
  box: DisplaySize,
  signal: AbortSignal,
): Promise<PictureCheck> {
  return draw(file, canvas, box, ENLARGED_SIDE_MAX, signal);
}

function draw(
  file: Blob,
  canvas: HTMLCanvasElement,
  box: DisplaySize,
  sideMax: number,
  signal: AbortSignal,
): Promise<PictureCheck> {
  return decoding.run(signal, async () => {
    const bytes = await readBlobBytes(file);
    const check = checkPicture(bytes);
    if (check !== "picture") return check;
    // The new blob has no MIME type, so the author cannot choose the decoder.
    // Expected: an InvalidStateError, if the browser cannot decode the picture.
    const bitmap = await createImageBitmap(new Blob([bytes]))
      .then((whole) => shrink(whole, box, sideMax))
      .catch(() => undefined);
    if (bitmap === undefined) return "damaged";
    try {
      signal.throwIfAborted();
      paint(bitmap, canvas);
      return check;
    } finally {
      bitmap.close();
    }
  });
}
