// @ts-check
// The body of a file's download. Each step has a deadline, because it holds a lease on memory.

/** @import { FileSource } from "./index.js" */
import { waitUntil } from "cloudflare:workers";
import { InstanceWatch } from "./instance.js";
import { within } from "./platform.js";

/** How long a client may take to read one step, which is at most 1 MiB. */
const STEP_MS = 60_000;
/** How often a step that waits for its client checks whether the download was evicted. */
const EVICTION_CHECK_MS = 1_000;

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
      for (let waitedMs = 0; !(await within(EVICTION_CHECK_MS, written)); ) {
        waitedMs += EVICTION_CHECK_MS;
        if (waitedMs >= STEP_MS || source.isEvicted()) throw new Error("the client does not read the file");
      }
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
