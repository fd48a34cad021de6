/** Reads an HTTP body of up to `bytesMax` bytes. If it is longer, stops reading and returns `undefined`. */
export async function readBody(body: ReadableStream | null, bytesMax: number): Promise<Blob | undefined> {
  const reader = body?.getReader();
  const pieces = [] as Uint8Array<ArrayBuffer>[];
  let length = 0;
  for (let piece = await reader?.read(); piece?.done === false; piece = await reader?.read()) {
    const bytes = piece.value as Uint8Array<ArrayBuffer>;
    if ((length += bytes.length) > bytesMax) {
      await reader?.cancel();
      return undefined;
    }
    pieces.push(bytes);
  }
  return new Blob(pieces);
}
