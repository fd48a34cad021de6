/** Returns a blob's bytes as a stream. The blobs of jsdom have no `stream`, so they are read at once. */
export function streamOf(blob: Blob): ReadableStream<Uint8Array> {
  if (typeof blob.stream === "function") return blob.stream();
  return new ReadableStream({
    async pull(output) {
      output.enqueue(new Uint8Array(await blob.arrayBuffer()));
      output.close();
    },
  });
}
