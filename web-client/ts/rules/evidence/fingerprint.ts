/**
 * Finds the Registry key that an export claims, and shortens keys to *fingerprints* that people can compare. An export
 * proves something only if the reader trusts its Registry key.
 */
import { keyJson, parseFingerprint, parseJwk } from "./registry_key.js";
import { ConclaveError, invalidOptionsError } from "../errors.js";
import type { Ed25519Jwk } from "../types.js";
import { fromBase64url } from "../util/base64url.js";
import { toHex } from "../util/hex.js";

/** The length of a key fingerprint, in bytes. A forger needs about 2^128 attempts to match a given fingerprint. */
const FINGERPRINT_BYTES = 16;

const groupHexDigits = (hex: string): string => hex.toUpperCase().replace(/.{4}(?!$)/g, "$& ");

function thumbprintToFingerprint(thumbprint: Uint8Array): string {
  return groupHexDigits(toHex(thumbprint.subarray(0, FINGERPRINT_BYTES)));
}

/**
 * Returns a key's fingerprint: the start of its RFC 7638 thumbprint, as eight groups of four hexadecimal digits. A
 * Registry's fingerprint stays the same when it rotates its key.
 *
 * @throws {@link ConclaveError} `unimplemented` in a page served over plain HTTP.
 */
export async function fingerprintOf(key: Ed25519Jwk): Promise<string> {
  if (globalThis.crypto?.subtle === undefined)
    throw new ConclaveError("unimplemented", "Web Crypto is unavailable: serve the page over HTTPS or from localhost");
  return thumbprintToFingerprint(
    new Uint8Array(await crypto.subtle.digest("SHA-256", new TextEncoder().encode(keyJson(key)))),
  );
}

/**
 * Returns the unverified Registry key from the start of an export, or `malformed` if it is not an export. Returns
 * `undefined` for a file that starts directly with the history, such as a post's proof from version 0.7.0, because it
 * has no header to hold a key.
 */
export function readHeaderKey(start: string): Ed25519Jwk | undefined | "malformed" {
  const x = /^\{"kind":"export_header","registryKey":"([\w-]{43})"/.exec(start)?.[1];
  if (x !== undefined) return { crv: "Ed25519", kty: "OKP", x };
  return start.startsWith('{"conversationId":"cnv_') ? undefined : "malformed";
}

/**
 * Returns whether `text` looks like a key, a thumbprint URI or a fingerprint. A command must never treat such text as a
 * file path, because a forger can send a file that is named after the real fingerprint.
 */
export function looksLikeKey(text: string): boolean {
  return /^\s*(\{|urn:|[\da-f\s:-]{32,}$)/i.test(text) || parseFingerprint(text) !== undefined;
}

/**
 * Parses an expected Registry key, given as a JWK, a thumbprint URI or a fingerprint. The result includes `key` only
 * for a JWK.
 */
export async function parseExpectedKey(given: Ed25519Jwk | string): Promise<{ fingerprint: string; key?: Ed25519Jwk }> {
  const text = typeof given === "string" ? given.trim() : JSON.stringify(given);
  const digits = parseFingerprint(text);
  if (digits !== undefined) return { fingerprint: groupHexDigits(digits) };
  const thumbprint = /^urn:ietf:params:oauth:jwk-thumbprint:sha-256:([\w-]{43})$/.exec(text)?.[1];
  if (thumbprint !== undefined) return { fingerprint: thumbprintToFingerprint(fromBase64url(thumbprint)) };
  const key = parseJwk(text);
  // A damaged key must not get a fingerprint, or a genuine file would be reported as coming from another server.
  if (key?.crv !== "Ed25519" || key.kty !== "OKP" || !/^[\w-]{43}$/.test(key.x))
    throw invalidOptionsError("the key must be an Ed25519 JWK, a thumbprint URI or a 32-character fingerprint");
  return { fingerprint: await fingerprintOf(key), key };
}
