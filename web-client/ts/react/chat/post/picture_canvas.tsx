/**
 * Draws pictures on a canvas that matches its size on screen. With too few pixels the picture stays small, and with too
 * many the browser skips some when downscaling, which can reveal a different picture (decision 0087). Every picture in
 * the chat is therefore a `PictureCanvas`, which is redrawn when its frame changes.
 */
import { type ReactNode, useEffect, useRef, useState } from "react";
import { drawEnlargedPicture, drawPicture } from "../../../evidence/draw_picture.js";
import type { PictureCheck } from "../../../rules/content/picture.js";
import { hasCode } from "../../../rules/errors.js";
import { useStableCallback } from "../../use_stable_callback.js";
import { fitsIn, needsRedraw, type PixelSize } from "../rules/picture_loading.js";
import type { ChatLabels } from "../labels.js";

/**
 * The debounce delay for redraws, such as while the user resizes the window. Each redraw decodes the whole file again.
 */
const REDRAW_DELAY_MS = 100;

/** The reason why a picture cannot be shown. Only a failed download is worth retrying. */
export type PictureFailure = Exclude<PictureCheck, "picture"> | { readonly error: unknown };

export function failureText(failure: PictureFailure, labels: ChatLabels): string {
  if (failure === "too-large") return labels.pictureTooLarge;
  if (typeof failure === "string") return labels.invalidPicture;
  return hasCode(failure.error, "not-found") ? labels.pictureGone : labels.error(failure.error);
}

/**
 * Fetches a picture's file and passes it to `draw`. It is called again for each redraw, so that the file need not stay
 * in memory.
 */
export type PictureSource = (signal: AbortSignal, draw: (file: Blob) => Promise<PictureCheck>) => Promise<PictureCheck>;

/** Calls `onChange` after `frame` is resized or the screen's pixel density changes, until `signal` aborts. */
function watchPixelSize(frame: HTMLElement, onChange: () => void, signal: AbortSignal): void {
  // A test runner's DOM may not implement `ResizeObserver`.
  if (typeof ResizeObserver === "undefined") return;
  let timer: ReturnType<typeof setTimeout> | undefined;
  function debounce(): void {
    clearTimeout(timer);
    timer = setTimeout(onChange, REDRAW_DELAY_MS);
  }
  // Zooming, or moving the window to another screen, can change the density without changing the size in CSS pixels.
  function watchDensity(): void {
    const density = globalThis.matchMedia?.(`(resolution: ${devicePixelRatio}dppx)`);
    density?.addEventListener("change", () => (debounce(), watchDensity()), { once: true, signal });
  }
  watchDensity();
  const observer = new ResizeObserver(debounce);
  observer.observe(frame);
  signal.addEventListener("abort", () => (observer.disconnect(), clearTimeout(timer)));
}

function availablePixels({ clientWidth, clientHeight }: HTMLElement): PixelSize {
  return { width: clientWidth * devicePixelRatio, height: clientHeight * devicePixelRatio };
}

/**
 * Sets the canvas's CSS size so that each canvas pixel covers at least one device pixel. By default a canvas pixel
 * takes one CSS pixel, which is less than a device pixel when the page is zoomed out.
 */
function setCanvasCssSize({ style, width, height }: HTMLCanvasElement): void {
  const isZoomedOut = devicePixelRatio < 1;
  style.width = isZoomedOut ? `${width / devicePixelRatio}px` : "";
  style.height = isZoomedOut ? `${height / devicePixelRatio}px` : "";
}

interface PictureCanvasProps {
  /** Supplies the picture's file. It must supply the same file for as long as the component is mounted. */
  readonly source: PictureSource;
  /** The picture's name for screen readers. */
  readonly name: string;
  /** Whether to allow the higher resolution of the enlarged view. At most one picture on the page may set this. */
  readonly isEnlarged?: boolean;
  readonly onFailure: (failure: PictureFailure) => void;
  /** A placeholder to show until the picture is drawn. */
  readonly children?: ReactNode;
}

/** Draws a picture to fit its parent element, whose size must not depend on its content. */
export function PictureCanvas({ name, isEnlarged = false, children, ...props }: PictureCanvasProps): ReactNode {
  const source = useStableCallback(props.source);
  const onFailure = useStableCallback(props.onFailure);
  const ref = useRef<HTMLCanvasElement>(null);
  const [isDrawn, setIsDrawn] = useState(false);
  useEffect(() => {
    const canvas = ref.current as HTMLCanvasElement;
    const frame = canvas.parentElement as HTMLElement;
    const mounted = new AbortController();
    const { signal } = mounted;
    /** The available space, in device pixels, for which the canvas was last drawn successfully. */
    let drawnFor: PixelSize | undefined;
    /** The available space at the last attempt. An attempt is not repeated for the same size, even if it failed. */
    let triedFor: PixelSize | undefined;
    let isBusy = false;

    // Measure the frame after the download, so that a resize never restarts the download.
    function draw(file: Blob): Promise<PictureCheck> {
      triedFor = availablePixels(frame);
      const box = { width: frame.clientWidth, height: frame.clientHeight };
      return (isEnlarged ? drawEnlargedPicture : drawPicture)(file, canvas, box, signal);
    }
    function finish(result: "picture" | PictureFailure): void {
      if (signal.aborted) return;
      if (result === "picture") {
        drawnFor = triedFor;
        setIsDrawn(true);
      } else if (drawnFor === undefined || !fitsIn(canvas, availablePixels(frame))) return onFailure(result);
      // If a redraw fails, for example because the file has expired, the previous pixels remain accurate as long as
      // they fit.
      isBusy = false;
      update();
    }
    function update(): void {
      // Under `display: none`, the frame has no size to draw for.
      if (signal.aborted || frame.clientWidth === 0) return;
      setCanvasCssSize(canvas);
      const room = availablePixels(frame);
      const isTried = room.width === triedFor?.width && room.height === triedFor.height;
      if (isBusy || isTried || (drawnFor !== undefined && !needsRedraw(canvas, drawnFor, room))) return;
      isBusy = true;
      triedFor = room;
      source(signal, draw).then(finish, (error: unknown) => finish({ error }));
    }
    update();
    watchPixelSize(frame, update, signal);
    return () => {
      mounted.abort();
      // Free the pixel buffer without waiting for the garbage collector.
      canvas.width = 0;
    };
  }, [source, isEnlarged, onFailure]);
  return (
    <>
      <canvas ref={ref} className="conclave-drawing" role="img" aria-label={name} hidden={!isDrawn} />
      {!isDrawn && children}
    </>
  );
}
