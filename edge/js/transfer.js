// @ts-check
// Reads and sends the bodies of unary calls, and reads uploaded files. All have a deadline, because they hold a lease on memory.

import { waitUntil } from "cloudflare:workers";
import { concatenate, within } from "./platform.js";

/** How long a client may take to send `STEP_BYTES` of a request, or to read a response. */
const TRANSFER_MS = 60_000;
const STEP_BYTES = 1 << 20;
/** The runtime asks for the first piece of a response at once, unless the client has already gone. */
const FIRST_PIECE_MS = 5_000;
/** How long the body of a refused request is discarded. */
const DISCARD_MS = 10_000;
/** How long a client may take to send a head frame. It is not admitted before that. */
const HEAD_MS = 10_000;
/** The runtime gets a response in pieces of this size, so it asks for more only as fast as the client reads. */
const PIECE_BYTES = 128 * 1024;
/** A body of this length is read in one call, which is cheaper than a reader. Its call's lease covers it from the start. */
const SHORT_BYTES = 4096;
const FRAME_HEADER_BYTES = 5;

/** The body of a request. */
export class Upload {
  #request;
  /** `null` if no byte is left for a reader. @type {ReadableStreamDefaultReader<Uint8Array> | null | undefined} */
  #reader;
  /** @type {Uint8Array[]} */
  #pieces = [];
  #bytes = 0;
  /** When `#bytes` must have reached `untilBytes`. */
  #step = { untilBytes: 0, deadlineMs: 0 };

  constructor(/** @type {Request} */ request) {
    this.#request = request;
    const length = request.headers.get("content-length");
    /** The `content-length`, if there is one. */
    this.length = length === null ? undefined : Number(length);
  }

  /** Reads until the body ends or `bytes` have arrived in all. */
  async #readTo(/** @type {number} */ bytes, keep = true) {
    if (this.#reader === undefined) this.#reader = this.#request.body?.getReader() ?? null;
    while (this.#bytes < bytes) {
      const piece = (await this.#reader?.read())?.value;
      if (!piece) break;
      this.#bytes += piece.length;
      if (keep && piece.length > 0) this.#pieces.push(piece);
    }
    return concatenate(this.#pieces);
  }

  /** As `#readTo`, but takes an unread body whole if it declares at most `wholeBytesMax`. */
  async #readWholeOrTo(/** @type {number} */ wholeBytesMax, /** @type {number} */ bytes) {
    if (this.#reader !== undefined || !((this.length ?? Infinity) <= wholeBytesMax)) return this.#readTo(bytes);
    this.#reader = null;
    const whole = new Uint8Array(await this.#request.arrayBuffer());
    this.#pieces = [whole];
    this.#bytes = whole.length;
    return whole;
  }

  /** The length of a binary body's first frame, from its header. 0 if the body is shorter, `undefined` after the deadline. */
  async frameLength() {
    const start = await within(TRANSFER_MS, this.#readTo(FRAME_HEADER_BYTES));
    if (!start) return undefined;
    if (start.length < FRAME_HEADER_BYTES) return 0;
    return FRAME_HEADER_BYTES + new DataView(start.buffer, start.byteOffset).getUint32(1);
  }

  /** A binary body's first frame, cut at `bytesMax`. `undefined` after the deadline. */
  firstFrame(/** @type {number} */ bytesMax) {
    const read = async () => {
      const length = Math.min((await this.frameLength()) ?? 0, bytesMax);
      return (await this.#readTo(length)).subarray(0, length);
    };
    return within(HEAD_MS, read());
  }

  /** Removes the first `bytes`, which have been read. The other methods then see only the rest of the body. */
  dropFirst(/** @type {number} */ bytes) {
    this.#pieces = [concatenate(this.#pieces).subarray(bytes)].filter((rest) => rest.length > 0);
    this.#bytes -= bytes;
    if (this.length !== undefined) this.length -= bytes;
  }

  /** The whole body, or at least its first `bytes`. `undefined` after the deadline. */
  read(/** @type {number} */ bytes) {
    return within(TRANSFER_MS, this.#readWholeOrTo(bytes, bytes));
  }

  /** Removes and returns the next 1 to `bytesMax` bytes, or none at the end of the body. `undefined` after the deadline. */
  async next(/** @type {number} */ bytesMax) {
    if (this.#pieces.length === 0) {
      if (this.#bytes >= this.#step.untilBytes)
        this.#step = { untilBytes: this.#bytes + STEP_BYTES, deadlineMs: Date.now() + TRANSFER_MS };
      const leftMs = this.#step.deadlineMs - Date.now();
      if (leftMs <= 0 || !(await within(leftMs, this.#readWholeOrTo(SHORT_BYTES, this.#bytes + 1)))) return undefined;
    }
    const piece = this.#pieces.shift() ?? new Uint8Array();
    if (piece.length > bytesMax) this.#pieces.unshift(piece.subarray(bytesMax));
    return piece.subarray(0, bytesMax);
  }

  /** Skips the rest of the body without keeping it, unless the body is longer than `bytes`. */
  async discard(/** @type {number} */ bytes) {
    this.#pieces = [];
    if ((this.length ?? 0) > bytes) return;
    // Expected: the upload breaks off. The client gets the same refusal.
    await within(DISCARD_MS, this.#readTo(bytes + 1, false)).catch(() => {});
  }
}

/**
 * A successful response that frees `memory` when it is sent, when its client has gone, or at the deadline. If the client
 * stalls and another call needs the memory, `memory` empties `parts`, and the response breaks off.
 * @param {Headers} headers @param {Uint8Array[]} parts @param {{ tookPiece(): void, free(): void }} memory
 */
export function largeResponse(headers, parts, memory) {
  /** @type {ReturnType<typeof setTimeout>} */
  let deadline;
  let isReleased = false;
  let isRead = false;
  let unsentBytes = parts.reduce((sum, part) => sum + part.length, 0);
  let onReleased = () => {};
  // Otherwise the runtime drops the timer together with a client that has gone.
  waitUntil(new Promise((resolve) => (onReleased = () => resolve(undefined))));
  const release = () => {
    if (isReleased) return;
    isReleased = true;
    clearTimeout(deadline);
    onReleased();
    parts.length = 0;
    try {
      memory.free();
    } catch {
      // Expected: the WebAssembly instance is lost, and its count of memory with it.
    }
  };
  const giveUp = (/** @type {ReadableStreamDefaultController} */ controller) => {
    release();
    controller.error(new Error("the client does not read the response"));
  };
  const giveUpAfter = (/** @type {number} */ ms, /** @type {ReadableStreamDefaultController} */ controller) => {
    clearTimeout(deadline);
    deadline = setTimeout(() => giveUp(controller), ms);
  };
  const body = new ReadableStream(
    {
      start: (controller) => giveUpAfter(FIRST_PIECE_MS, controller),
      pull(controller) {
        if (!isRead) giveUpAfter(TRANSFER_MS, controller);
        isRead = true;
        const part = parts.shift();
        if (!part) {
          if (unsentBytes > 0) return giveUp(controller);
          release();
          return controller.close();
        }
        if (part.length > PIECE_BYTES) parts.unshift(part.subarray(PIECE_BYTES));
        // A copy, because a view that waits for the network would keep the whole part in memory.
        const piece = part.slice(0, PIECE_BYTES);
        unsentBytes -= piece.length;
        controller.enqueue(piece);
        try {
          memory.tookPiece();
        } catch {
          // Expected: the WebAssembly instance is lost. The response does not need it.
        }
      },
      cancel: release,
    },
    { highWaterMark: 0 },
  );
  return new Response(body, { headers });
}
