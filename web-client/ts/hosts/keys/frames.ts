/**
 * Encrypts pages of rows as a sequence of *frames*, for a transfer file or a sealed store. Each frame's nonce is its
 * index, so frames cannot be reordered. The first frame is empty and verifies the key, the last is empty and proves
 * that the sequence is complete, and each frame in between holds one page.
 */
import type { Bytes } from "../../rules/util/bytes.js";
import type { TableChunk } from "./database_copy.js";

export const SALT_BYTES = 16;
export const EMPTY_FRAME: Bytes = /* @__PURE__ */ new Uint8Array();
const LINE_FEED = 10;

/** Derives the key of one sequence of frames. Each sequence must have a salt of its own. */
export async function deriveFrameKey(secret: BufferSource, derivation: Pbkdf2Params | HkdfParams): Promise<CryptoKey> {
  const base = await crypto.subtle.importKey("raw", secret, derivation.name, false, ["deriveKey"]);
  return crypto.subtle.deriveKey(derivation, base, { name: "AES-GCM", length: 256 }, false, ["encrypt", "decrypt"]);
}

/** Returns a function that encrypts or decrypts a sequence of frames, which must be passed to it in order. */
export function frameCipher(use: "encrypt" | "decrypt", key: CryptoKey): (frame: BufferSource) => Promise<ArrayBuffer> {
  let number = 0;
  return (frame) => crypto.subtle[use]({ name: "AES-GCM", iv: bigEndian(number++, 12) }, key, frame);
}

/** Returns the content of the frame that holds a page of rows. */
export function encodePage({ table, keys, values }: TableChunk): Bytes {
  const index = new TextEncoder().encode(`${JSON.stringify([table, keys, values.map(({ length }) => length)])}\n`);
  const frame = new Uint8Array(values.reduce((sum, { length }) => sum + length, index.length));
  let offset = 0;
  for (const part of [index, ...values]) {
    frame.set(part, offset);
    offset += part.length;
  }
  return frame;
}

/** Parses a decrypted frame as a page of rows. Throws if it is malformed. */
export function parsePage(frame: Uint8Array): TableChunk {
  let offset = frame.indexOf(LINE_FEED) + 1;
  const [table, keys, lengths] = JSON.parse(new TextDecoder().decode(frame.subarray(0, offset))) as [
    string,
    TableChunk["keys"],
    number[],
  ];
  const isCount = (value: number): boolean => Number.isSafeInteger(value) && value >= 0;
  const areKeys = keys.every((key) => key.every((part) => typeof part === "string" || isCount(part)));
  const areLengths = lengths.every(isCount) && lengths.reduce((sum, length) => sum + length, offset) === frame.length;
  if (typeof table !== "string" || !areKeys || !areLengths || keys.length !== lengths.length)
    throw new TypeError("its rows are malformed");
  // Copy each value, because IndexedDB would store the entire buffer behind a view.
  return { table, keys, values: lengths.map((length) => frame.slice(offset, (offset += length))) };
}

export function bigEndian(value: number, bytes: number): ArrayBuffer {
  const buffer = new ArrayBuffer(bytes);
  new DataView(buffer).setUint32(bytes - 4, value);
  return buffer;
}
