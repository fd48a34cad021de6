/**
 * Encrypts and hashes files on the client, because the deployment stores them but must not be able to read them. Each
 * file is processed in a single Web Crypto call, without chunking.
 *
 * The cipher is AES-256-GCM with an all-zero nonce, which is safe only because `attach` generates a new key for every
 * file.
 */
import { fromBase64url, toBase64url } from "../util/base64url.js";
import type { Bytes } from "../util/bytes.js";
import { toHex } from "../util/hex.js";

/** The size of the AES-GCM authentication tag, by which a ciphertext is longer than its plaintext. */
export const TAG_BYTES = 16;

const ALGORITHM = { name: "AES-GCM", iv: new Uint8Array(12) };

export const newKey = (): string => toBase64url(crypto.getRandomValues(new Uint8Array(32)));

async function runCipher(operation: "encrypt" | "decrypt", key: string, bytes: Bytes): Promise<Bytes> {
  const imported = await crypto.subtle.importKey("raw", fromBase64url(key), ALGORITHM.name, false, [operation]);
  return new Uint8Array(await crypto.subtle[operation](ALGORITHM, imported, bytes));
}

export const encrypt = (key: string, plain: Bytes): Promise<Bytes> => runCipher("encrypt", key, plain);

/** Decrypts a file, or returns `undefined` if the ciphertext does not authenticate under `key`. */
export const decrypt = (key: string, sealed: Bytes): Promise<Bytes | undefined> =>
  // Expected: Web Crypto throws an OperationError if authentication fails. It gives no reason, so `undefined` loses no
  // information.
  runCipher("decrypt", key, sealed).catch(() => undefined);

/** Returns the SHA-256 hash in lower-case hexadecimal, as `sha256sum` prints it. */
export async function sha256(bytes: Bytes): Promise<string> {
  return toHex(new Uint8Array(await crypto.subtle.digest("SHA-256", bytes)));
}
