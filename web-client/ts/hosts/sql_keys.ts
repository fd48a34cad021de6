/**
 * An order-preserving encoding of array keys as bytes, so that SQLite, which has no array keys, sorts rows the way
 * IndexedDB does. A number is encoded as `01` followed by 8 big-endian bytes, and a string as `02`, its UTF-8 bytes and
 * `00`.
 *
 * One difference remains: UTF-8 sorts characters above U+FFFF after the range U+E000 to U+FFFF, whereas IndexedDB sorts
 * them before it.
 */
import { ConclaveError } from "../rules/errors.js";
import { isBytes } from "../rules/util/type_guards.js";
import { isWellFormed } from "../rules/util/unicode.js";
import type { RowKey } from "./host.js";

const NUMBER = 1;
const NUMBER_BYTES = 8;
const STRING = 2;

/** A byte that sorts after the type tag of any key element. */
const BEYOND = 0xff;

/** The maximum number of UTF-8 bytes per UTF-16 code unit. */
const UNIT_BYTES_MAX = 3;

const encoder = new TextEncoder();
/** A UTF-8 decoder that preserves a leading U+FEFF (byte order mark). */
const decoder = new TextDecoder("utf-8", { ignoreBOM: true });

export function encodeKey(key: RowKey): Uint8Array {
  const maxEncodedBytes = (part: string | number) =>
    typeof part === "string" ? 2 + UNIT_BYTES_MAX * part.length : 1 + NUMBER_BYTES;
  const bytes = new Uint8Array(key.reduce<number>((sum, part) => sum + maxEncodedBytes(part), 0));
  let end = 0;
  for (const part of key) {
    if (typeof part === "string") {
      if (part.includes("\0")) throw new ConclaveError("persistence-failed", "a key contains a zero byte");
      if (!isWellFormed(part)) throw new ConclaveError("persistence-failed", "a key is not well-formed Unicode");
      bytes[end] = STRING;
      end += 2 + encoder.encodeInto(part, bytes.subarray(end + 1)).written;
    } else {
      if (!Number.isSafeInteger(part) || part < 0)
        throw new ConclaveError("persistence-failed", `a key contains the invalid number ${part}`);
      bytes[end] = NUMBER;
      new DataView(bytes.buffer).setBigUint64(end + 1, BigInt(part));
      end += 1 + NUMBER_BYTES;
    }
  }
  return bytes.subarray(0, end);
}

/** Returns an upper bound for the encodings of all keys that start with `prefix`. */
export const prefixUpperBound = (prefix: RowKey): Uint8Array => Uint8Array.of(...encodeKey(prefix), BEYOND);

/**
 * Decodes a key produced by `encodeKey`.
 *
 * @throws {@link ConclaveError} `corrupt`
 */
export function decodeKey(bytes: unknown): RowKey {
  if (!isBytes(bytes)) throw new ConclaveError("corrupt", "a stored key is not a blob");
  const parts: (string | number)[] = [];
  for (let start = 0; start < bytes.length; ) {
    const tag = bytes[start];
    const last = tag === NUMBER ? start + NUMBER_BYTES : tag === STRING ? bytes.indexOf(0, start) : -1;
    if (last < 0 || last >= bytes.length)
      throw new ConclaveError("corrupt", `a stored key is malformed at byte ${start}`);
    parts.push(
      tag === NUMBER
        ? bytes.subarray(start + 1, last + 1).reduce((number, byte) => number * 256 + byte, 0)
        : decoder.decode(bytes.subarray(start + 1, last)),
    );
    start = last + 1;
  }
  return parts;
}
