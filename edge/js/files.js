// @ts-check
// The bodies of a file's upload and download. Each step has a deadline, because it holds a lease on memory.

/** @import { FileSource } from "./index.js" */
import { waitUntil } from "cloudflare:workers";
import { InstanceWatch } from "./instance.js";
import { within } from "./platform.js";

/** How long a client may take to send or to read one step, which is at most 1 MiB. */
const STEP_MS = 60_000;
/** How long the body of a refused upload is discarded. */
const DISCARD_MS = 10_000;

/** The body of an upload. */
export class FileBody {
  /** @type {ReadableStreamDefaultReader<Uint8Array> | undefined} */
  #reader;
  /** @type {Uint8Array | undefined} What the last read had beyond its step. */
  #rest;

  constructor(/** @type {Request} */ request) {
    this.#reader = request.body?.getReader();
  }

  async #next() {
    const rest = this.#rest;
    this.#rest = undefined;
    return rest ?? (await this.#reader?.read())?.value;
  }

  /** The next `bytes`, or fewer at the end of the body. `undefined` after the deadline. */
  read(/** @type {number} */ bytes) {
    // The pieces are copied at once: a body that comes byte by byte would otherwise take far more than its length.
    const fill = async (/** @type {Uint8Array} */ step) => {
      let filled = 0;
      for (let piece; filled < bytes && (piece = await this.#next()); ) {
        const taken = piece.subarray(0, bytes - filled);
        if (taken.length < piece.length) this.#rest = piece.subarray(taken.length);
        step.set(taken, filled);
        filled += taken.length;
      }
      return step.subarray(0, filled);
    };
    return within(STEP_MS, fill(new Uint8Array(bytes)));
  }

  /** Skips up to `bytes`. A client that is still sending would see a network error in place of the status. */
  async discard(/** @type {number} */ bytes) {
    const skip = async () => {
      for (let piece, left = bytes; left >= 0 && (piece = await this.#next()); ) left -= piece.length;
    };
    // Expected: the upload breaks off. The client gets the same refusal.
    await within(DISCARD_MS, skip()).catch(() => {});
  }
}

/**
 * Sends the bytes of `source` as fast as the client reads them. After a failure, the body is shorter than its
 * `content-length`, which every client notices. Frees `source` in the end.
 * @param {Headers} headers @param {number} length @param {FileSource} source
 */
export function fileResponse(headers, length, source) {
  const { readable, writable } = new FixedLengthStream(length);
  const writer = writable.getWriter();
  const watch = new InstanceWatch();
  const send = async () => {
    for (let bytes; (bytes = await source.next()); ) {
      const written = writer.write(bytes).then(() => true);
      if (!(await within(STEP_MS, written))) throw new Error("the client does not read the file");
    }
    await writer.close();
  };
  const release = () => {
    watch.end();
    try {
      source.free();
    } catch {
      // Expected: the WebAssembly instance is lost, and its count of memory with it.
    }
  };
  const sent = Promise.race([send(), watch.lost.then((error) => Promise.reject(error))]);
  // Expected: the stream has already failed, because its client has gone.
  const abort = (/** @type {unknown} */ error) => void writer.abort(error).catch(() => {});
  // Otherwise the runtime drops the timer together with a client that has gone.
  waitUntil(sent.catch(abort).finally(release));
  return new Response(readable, { headers });
}
