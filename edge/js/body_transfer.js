// @ts-check
// Reads and sends the bodies of unary calls, and reads uploaded files. Every transfer has a deadline, because it holds
// a memory lease.

import { waitUntil } from "cloudflare:workers";
import { concatenate, withTimeout } from "./outgoing_connections.js";

/** How long a client may take to send `STEP_BYTES` of a request, or to read a response. */
const TRANSFER_MS = 60_000;
const STEP_BYTES = 1 << 20;
/**
 * How long to wait for the runtime to pull the first chunk of a response. It does so immediately unless the client has
 * already disconnected.
 */
const FIRST_PIECE_MS = 5_000;
/** The maximum time spent reading and discarding the body of a rejected request. */
const DISCARD_MS = 10_000;
/**
 * How long a client may take to send a head frame (the call's headers, sent in the body). The client cannot be admitted
 * until the frame arrives.
 */
const HEAD_MS = 10_000;
/**
 * The size of the chunks in which a response is passed to the runtime, so that the runtime pulls only as fast as the
 * client reads.
 */
const PIECE_BYTES = 128 * 1024;
/**
 * The maximum length of a body that is read in a single call, which is cheaper than using a reader. An RPC's initial
 * memory lease already covers this much.
 */
const SHORT_BYTES = 4096;
const FRAME_HEADER_BYTES = 5;

/** Reads the body of a request, subject to deadlines. */
export class RequestBodyReader {
  #request;
  /**
   * The body's reader: `undefined` until the first read, and `null` if there is no body or it was read in one call.
   * @type {ReadableStreamDefaultReader<Uint8Array> | null | undefined}
   */
  #reader;
  /** @type {Uint8Array[]} */
  #pieces = [];
  #bytes = 0;
  /** The current progress target: `#bytes` must reach `untilBytes` by `deadlineMs`. */
  #progressTarget = { untilBytes: 0, deadlineMs: 0 };

  constructor(/** @type {Request} */ request) {
    this.#request = request;
    const length = request.headers.get("content-length");
    /** The `content-length`, if there is one. */
    this.length = length === null ? undefined : Number(length);
  }

  /** Reads until the body ends or a total of `bytes` bytes have arrived, and returns the buffered bytes. */
  async #readUpTo(/** @type {number} */ bytes, keep = true) {
    if (this.#reader === undefined) this.#reader = this.#request.body?.getReader() ?? null;
    while (this.#bytes < bytes) {
      const piece = (await this.#reader?.read())?.value;
      if (!piece) break;
      this.#bytes += piece.length;
      if (keep && piece.length > 0) this.#pieces.push(piece);
    }
    return concatenate(this.#pieces);
  }

  /** Like `#readUpTo`, but reads an untouched body in one call if its declared length is at most `wholeBytesMax`. */
  async #readWholeOrUpTo(/** @type {number} */ wholeBytesMax, /** @type {number} */ bytes) {
    if (this.#reader !== undefined || !((this.length ?? Infinity) <= wholeBytesMax)) return this.#readUpTo(bytes);
    this.#reader = null;
    const whole = new Uint8Array(await this.#request.arrayBuffer());
    this.#pieces = [whole];
    this.#bytes = whole.length;
    return whole;
  }

  /**
   * Resolves with the length of a binary body's first frame, including its header. Resolves with 0 if the body is
   * shorter than a frame header, or with `undefined` on timeout.
   */
  async frameLength() {
    const start = await withTimeout(TRANSFER_MS, this.#readUpTo(FRAME_HEADER_BYTES));
    if (!start) return undefined;
    if (start.length < FRAME_HEADER_BYTES) return 0;
    return FRAME_HEADER_BYTES + new DataView(start.buffer, start.byteOffset).getUint32(1);
  }

  /** Resolves with a binary body's first frame, truncated to `bytesMax`, or with `undefined` on timeout. */
  firstFrame(/** @type {number} */ bytesMax) {
    const read = async () => {
      const length = Math.min((await this.frameLength()) ?? 0, bytesMax);
      return (await this.#readUpTo(length)).subarray(0, length);
    };
    return withTimeout(HEAD_MS, read());
  }

  /**
   * Removes the first `bytes` bytes, which must already have been read. The other methods then see only the rest of the
   * body.
   */
  dropFirst(/** @type {number} */ bytes) {
    this.#pieces = [concatenate(this.#pieces).subarray(bytes)].filter((rest) => rest.length > 0);
    this.#bytes -= bytes;
    if (this.length !== undefined) this.length -= bytes;
  }

  /** Resolves with the whole body, or at least its first `bytes` bytes, or with `undefined` on timeout. */
  read(/** @type {number} */ bytes) {
    return withTimeout(TRANSFER_MS, this.#readWholeOrUpTo(bytes, bytes));
  }

  /**
   * Consumes and returns the next 1 to `bytesMax` bytes. Resolves with an empty array at the end of the body, or with
   * `undefined` on timeout.
   */
  async next(/** @type {number} */ bytesMax) {
    if (this.#pieces.length === 0) {
      if (this.#bytes >= this.#progressTarget.untilBytes)
        this.#progressTarget = { untilBytes: this.#bytes + STEP_BYTES, deadlineMs: Date.now() + TRANSFER_MS };
      const leftMs = this.#progressTarget.deadlineMs - Date.now();
      if (leftMs <= 0 || !(await withTimeout(leftMs, this.#readWholeOrUpTo(SHORT_BYTES, this.#bytes + 1))))
        return undefined;
    }
    const piece = this.#pieces.shift() ?? new Uint8Array();
    if (piece.length > bytesMax) this.#pieces.unshift(piece.subarray(bytesMax));
    return piece.subarray(0, bytesMax);
  }

  /** Reads and discards the rest of the body, giving up if the body is longer than `bytes`. */
  async discard(/** @type {number} */ bytes) {
    this.#pieces = [];
    if ((this.length ?? 0) > bytes) return;
    // Expected: the upload is aborted. The client receives the same rejection either way.
    await withTimeout(DISCARD_MS, this.#readUpTo(bytes + 1, false)).catch(() => {});
  }
}

/**
 * Creates a successful response that frees `memory` once it has been sent, the client has disconnected or the deadline
 * has passed. If the client stalls and another call needs the memory, `memory` empties `parts` and the response is
 * aborted.
 * @param {Headers} headers
 * @param {Uint8Array[]} parts
 * @param {{ onChunkRead(): void, free(): void }} memory
 */
export function largeResponse(headers, parts, memory) {
  /** @type {ReturnType<typeof setTimeout>} */
  let deadline;
  let isReleased = false;
  let isRead = false;
  let unsentBytes = parts.reduce((sum, part) => sum + part.length, 0);
  let onReleased = () => {};
  // Without `waitUntil`, the runtime would drop the deadline timer when the client disconnects.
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
      // Expected: `free` throws if the WebAssembly instance has crashed, in which case there is nothing left to free.
    }
  };
  const abort = (/** @type {ReadableStreamDefaultController} */ controller) => {
    release();
    controller.error(new Error("the client is not reading the response"));
  };
  const abortAfter = (/** @type {number} */ ms, /** @type {ReadableStreamDefaultController} */ controller) => {
    clearTimeout(deadline);
    deadline = setTimeout(() => abort(controller), ms);
  };
  const body = new ReadableStream(
    {
      start: (controller) => abortAfter(FIRST_PIECE_MS, controller),
      pull(controller) {
        if (!isRead) abortAfter(TRANSFER_MS, controller);
        isRead = true;
        const part = parts.shift();
        if (!part) {
          if (unsentBytes > 0) return abort(controller);
          release();
          return controller.close();
        }
        if (part.length > PIECE_BYTES) parts.unshift(part.subarray(PIECE_BYTES));
        // Copy the bytes, because a view that is waiting to be sent would keep the whole part in memory.
        const piece = part.slice(0, PIECE_BYTES);
        unsentBytes -= piece.length;
        controller.enqueue(piece);
        try {
          memory.onChunkRead();
        } catch {
          // Expected: `onChunkRead` throws if the WebAssembly instance has crashed. The response can still be sent
          // without it.
        }
      },
      cancel: release,
    },
    { highWaterMark: 0 },
  );
  return new Response(body, { headers });
}
