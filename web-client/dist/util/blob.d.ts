/** Returns a blob's bytes as a stream. The blobs of jsdom have no `stream`, so they are read at once. */
export declare function streamOf(blob: Blob): ReadableStream<Uint8Array>;
