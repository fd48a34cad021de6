/**
 * Encodes keys as bytes that sort like the keys. A number is `01` and 8 bytes, big-endian. A string is `02`, its UTF-8
 * and `00`.
 */
import { Buffer } from "node:buffer";
import { StoreError } from "../errors.js";
import type { Key } from "../host/host.js";
import { isBytes } from "../util/kinds.js";

const NUMBER = 1;
const NUMBER_BYTES = 8;
const STRING = 2;

/** Sorts after the first byte of every part. */
const BEYOND = Uint8Array.of(0xff);

export function encodeKey(key: Key): Uint8Array {
  return Buffer.concat(key.map(encodePart));
}

/** An upper bound for all keys that begin with these parts. */
export function beyond(prefix: Key): Uint8Array {
  return Buffer.concat([encodeKey(prefix), BEYOND]);
}

function encodePart(part: string | number): Uint8Array {
  if (typeof part === "string") {
    if (part.includes("\0")) throw new StoreError("persistence", "a key contains a zero byte");
    return Buffer.from(`${String.fromCharCode(STRING)}${part}\0`);
  }
  const bytes = Buffer.alloc(1 + NUMBER_BYTES, NUMBER);
  bytes.writeBigUInt64BE(BigInt(part), 1);
  return bytes;
}

/** @throws {@link StoreError} `corrupt` */
export function decodeKey(stored: unknown): Key {
  if (!isBytes(stored)) throw new StoreError("corrupt", "a stored key is not a blob");
  const bytes = Buffer.from(stored.buffer, stored.byteOffset, stored.length);
  const parts: (string | number)[] = [];
  for (let start = 0; start < bytes.length; ) {
    const tag = bytes[start];
    const last = tag === NUMBER ? start + NUMBER_BYTES : tag === STRING ? bytes.indexOf(0, start) : -1;
    if (last < 0 || last >= bytes.length) throw new StoreError("corrupt", `a stored key is malformed at byte ${start}`);
    parts.push(tag === NUMBER ? Number(bytes.readBigUInt64BE(start + 1)) : bytes.toString("utf8", start + 1, last));
    start = last + 1;
  }
  return parts;
}
