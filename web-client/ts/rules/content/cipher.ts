/**
 * The deployment stores files, and must not read them. So the client encrypts and hashes a file, in one piece, with Web Crypto.
 *
 * The cipher is AES-256-GCM with a nonce of zeros. That is safe only because `attach` draws a new key for every file.
 */
import { fromBase64url, toBase64url } from "../util/base64url.js";
import type { Bytes } from "../util/bytes.js";

/** A ciphertext is this much longer than its file. */
export const TAG_BYTES = 16;

const ALGORITHM = { name: "AES-GCM", iv: new Uint8Array(12) };

export const newKey = (): string => toBase64url(crypto.getRandomValues(new Uint8Array(32)));

async function run(way: "encrypt" | "decrypt", key: string, bytes: Bytes): Promise<Bytes> {
  const imported = await crypto.subtle.importKey("raw", fromBase64url(key), ALGORITHM.name, false, [way]);
  return new Uint8Array(await crypto.subtle[way](ALGORITHM, imported, bytes));
}

export const encrypt = (key: string, plain: Bytes): Promise<Bytes> => run("encrypt", key, plain);

/** Returns `undefined` if the ciphertext was not made with this key. */
export const decrypt = (key: string, sealed: Bytes): Promise<Bytes | undefined> =>
  // Expected: Web Crypto's OperationError, which gives no reason.
  run("decrypt", key, sealed).catch(() => undefined);

/** The SHA-256 in lower-case hexadecimal, as `sha256sum` prints it. */
export async function sha256(bytes: Bytes): Promise<string> {
  const hash = new Uint8Array(await crypto.subtle.digest("SHA-256", bytes));
  return Array.from(hash, (byte) => byte.toString(16).padStart(2, "0")).join("");
}
