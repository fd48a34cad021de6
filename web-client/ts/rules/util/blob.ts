/**
 * Returns a blob's bytes as a stream. In Vitest's `jsdom` environment, blobs have no `stream` method, so they are read
 * as a single chunk.
 */
export function blobToStream(blob: Blob): ReadableStream<Uint8Array> {
  if (typeof blob.stream === "function") return blob.stream();
  return new ReadableStream({
    async pull(output) {
      output.enqueue(new Uint8Array(await blob.arrayBuffer()));
      output.close();
    },
  });
}
