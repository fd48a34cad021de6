/** Reads the boxes of the ISO base media file format, which MP4, HEIC and AVIF share. */
import type { Region } from "./region.js";

/** A box, which starts with its size and its four-letter type. */
export interface Box {
  readonly type: string;
  /** The box with its header. */
  readonly whole: Region;
  readonly body: Region;
}

const HEADER_BYTES = 8;

/** Yields the boxes that `parent` consists of. */
export function* boxesIn(parent: Region): Generator<Box> {
  for (let at = 0; at + HEADER_BYTES <= parent.length; ) {
    // A size of 1 means that a 64-bit size follows the type, and 0 that the box extends to the end.
    const size = parent.uint(at, 4);
    const whole = parent.part(at, size === 1 ? parent.uint(at + HEADER_BYTES, 8) : size || undefined);
    yield { type: whole.text(4, 4), whole, body: whole.part(size === 1 ? 2 * HEADER_BYTES : HEADER_BYTES) };
    at += whole.length;
  }
}

/** Returns the body of the first box in `parent` that has the given type. */
export function findBox(parent: Region, type: string): Region | undefined {
  for (const box of boxesIn(parent)) if (box.type === type) return box.body;
  return undefined;
}
