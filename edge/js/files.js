// @ts-check
// Streams the response body of a file download. Each chunk has a deadline, because it holds a memory lease.

/** @import { FileSource } from "./index.js" */
import { waitUntil } from "cloudflare:workers";
import { InstanceWatch } from "./wasm_instance.js";
import { withTimeout } from "./outgoing_connections.js";

/** How long a client may take to read one chunk of a download, which is at most 1 MiB. */
const CHUNK_TIMEOUT_MS = 60_000;
/** How often a download that is waiting for its client checks whether its memory has been evicted. */
const EVICTION_CHECK_MS = 1_000;

/**
 * Returns a response that streams the bytes of `source` as fast as the client reads them. After a failure, the body is
 * shorter than its `content-length`, which every client detects. Frees `source` when done.
 * @param {Headers} headers
 * @param {number} length
 * @param {FileSource} source
 */
export function fileResponse(headers, length, source) {
  const { readable, writable } = new FixedLengthStream(length);
  const writer = writable.getWriter();
  const watch = new InstanceWatch();
  const send = async () => {
    for (let bytes; (bytes = await source.next()); ) {
      const written = writer.write(bytes).then(() => true);
      for (let waitedMs = 0; !(await withTimeout(EVICTION_CHECK_MS, written)); ) {
        waitedMs += EVICTION_CHECK_MS;
        if (waitedMs >= CHUNK_TIMEOUT_MS || source.isEvicted()) throw new Error("the client is not reading the file");
      }
    }
    await writer.close();
  };
  const release = () => {
    watch.end();
    try {
      source.free();
    } catch {
      // Expected: `free` throws if the WebAssembly instance has crashed, in which case there is nothing left to free.
    }
  };
  const sent = Promise.race([send(), watch.lost.then((error) => Promise.reject(error))]);
  // Expected: the stream has already failed, because the client has disconnected.
  const abort = (/** @type {unknown} */ error) => void writer.abort(error).catch(() => {});
  // Without `waitUntil`, the runtime would drop the timer when the client disconnects.
  waitUntil(sent.catch(abort).finally(release));
  return new Response(readable, { headers });
}
