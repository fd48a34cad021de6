// Reads a stream into memory, up to a limit.

/**
 * Returns all bytes of a stream. If it has more than `bytesMax`, cancels it and returns `undefined`.
 * @param {AsyncIterable<Uint8Array> | null} stream @param {number} bytesMax
 */
export async function readAtMost(stream, bytesMax) {
  const chunks = [];
  let length = 0;
  for await (const chunk of stream ?? []) {
    length += chunk.length;
    if (length > bytesMax) return undefined;
    chunks.push(chunk);
  }
  return Buffer.concat(chunks, length);
}
