/**
 * An export proves something only under a Registry's key that its reader trusts. This module finds the key that such a file
 * names, and shortens a key to a *fingerprint* that people can compare.
 */
import { keyJson, parseJwk } from "./registry_key.js";
import { ConclaveError, invalidOptions } from "../errors.js";
import type { Ed25519Jwk } from "../types.js";
import { fromBase64url } from "../util/base64url.js";

/** A forger needs about 2^128 tries to match a given fingerprint. */
const FINGERPRINT_BYTES = 16;

const grouped = (hex: string): string => hex.toUpperCase().replace(/.{4}(?!$)/g, "$& ");

function shorten(thumbprint: Uint8Array): string {
  return grouped(
    Array.from(thumbprint.subarray(0, FINGERPRINT_BYTES), (byte) => byte.toString(16).padStart(2, "0")).join(""),
  );
}

/**
 * Returns the start of a key's RFC 7638 thumbprint, as eight groups of four hexadecimal digits. A key rotation does not change it.
 *
 * @throws {@link ConclaveError} `unimplemented` in a page on plain http.
 */
export async function fingerprintOf(key: Ed25519Jwk): Promise<string> {
  if (globalThis.crypto?.subtle === undefined)
    throw new ConclaveError(
      "unimplemented",
      "there is no Web Crypto here: serve the page over https or from localhost",
    );
  return shorten(new Uint8Array(await crypto.subtle.digest("SHA-256", new TextEncoder().encode(keyJson(key)))));
}

/** Returns the unverified key in the start of a file, or why the file cannot be read. An excerpt and a bare history have no key. */
export function keyInFile(start: string): Ed25519Jwk | undefined | "older-format" | "malformed" {
  const x = /^\{"kind":"export_header","registryKey":"([\w-]{43})"/.exec(start)?.[1];
  if (x !== undefined) return { crv: "Ed25519", kty: "OKP", x };
  if (start.startsWith('{"kind":"thread_header"')) return "older-format";
  return start.startsWith('{"conversationId":"cnv_') ? undefined : "malformed";
}

/**
 * Whether a text is meant as a key, a thumbprint URI or a fingerprint. A command must never open such a text as a file: a forger
 * can send a file that is named after the real fingerprint.
 */
export function isKeyText(text: string): boolean {
  return /^\s*(\{|urn:|[\da-f\s:-]{32,}$)/i.test(text);
}

/** Parses a key in any form that a person may have been given. */
export async function parseExpectedKey(given: Ed25519Jwk | string): Promise<{ fingerprint: string; key?: Ed25519Jwk }> {
  const text = typeof given === "string" ? given.trim() : JSON.stringify(given);
  const digits = text.replace(/[\s:-]/g, "");
  if (/^[\da-f]{32}$/i.test(digits)) return { fingerprint: grouped(digits) };
  const thumbprint = /^urn:ietf:params:oauth:jwk-thumbprint:sha-256:([\w-]{43})$/.exec(text)?.[1];
  if (thumbprint !== undefined) return { fingerprint: shorten(fromBase64url(thumbprint)) };
  const key = parseJwk(text);
  if (key === undefined)
    throw invalidOptions("the key is not a JWK, a thumbprint URI, or a fingerprint of 32 characters");
  return { fingerprint: await fingerprintOf(key), key };
}
