/**
 * Parses a Registry key from text and encodes it for the wasm module. The key comes from a person or a file, so it may
 * be malformed.
 */
import { invalidOptionsError } from "../errors.js";
import type { Ed25519Jwk } from "../types.js";

/** Returns a key as canonical JSON, or `undefined` if it is not an object. The wasm module validates the key. */
export function keyJson(key: unknown): string | undefined {
  if (typeof key !== "object" || key === null) return undefined;
  const { crv, kty, x } = key as Ed25519Jwk;
  return JSON.stringify({ crv, kty, x });
}

/** Matches the punctuation and invisible characters that people and word processors add to a fingerprint. */
const SEPARATORS = /[\s\p{Pd}\p{Pi}\p{Pf}\p{Cf}\u2212:.,'"]/gu;

/** Parses a fingerprint into 32 lower-case hexadecimal digits, or returns `undefined` if the text is anything else. */
export function parseFingerprint(text: string): string | undefined {
  return /^[\da-f]{32}$/.exec(text.replace(SEPARATORS, "").toLowerCase())?.[0];
}

/** Parses a JWK from JSON, or returns `undefined` if the text is anything else. */
export function parseJwk(text: string): Ed25519Jwk | undefined {
  try {
    const key = JSON.parse(text) as Ed25519Jwk;
    return typeof key.x === "string" ? key : undefined;
  } catch {
    // Expected: `JSON.parse` throws a SyntaxError if the text is not JSON, for example a fingerprint, in which case it
    // is not a JWK.
    return undefined;
  }
}

/**
 * Normalises the `registryKey` option to the text that the wasm module compares: a thumbprint URI, a fingerprint of 32
 * lower-case hexadecimal digits, or a key's canonical JSON. Without this, a different spelling of the right key would
 * look like an untrusted Registry.
 *
 * @throws `invalid-options`
 */
export function encodeRegistryKey(key: string | Ed25519Jwk | undefined): string | undefined {
  if (key === undefined) return undefined;
  const text = typeof key === "string" ? key.trim() : "";
  const digits = parseFingerprint(text);
  if (digits !== undefined) return digits;
  if (/^urn:ietf:params:oauth:jwk-thumbprint:sha-256:[\w-]{43}$/.test(text)) return text;
  const json = keyJson(parseJwk(typeof key === "string" ? text : (keyJson(key) ?? "")));
  if (json !== undefined) return json;
  throw invalidOptionsError("`registryKey` must be a key, a thumbprint URI or a 32-character fingerprint");
}
