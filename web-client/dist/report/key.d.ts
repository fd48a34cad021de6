import type { Ed25519Jwk } from "../types.js";
/**
 * Returns the start of a key's RFC 7638 thumbprint, as eight groups of four hexadecimal digits. A key rotation does not change it.
 *
 * @throws {@link VerifyError} `crypto-unavailable` in a page on plain http.
 */
export declare function fingerprintOf(key: Ed25519Jwk): Promise<string>;
/** Returns the unverified key in the start of a file; `undefined` for an export without a header. */
export declare function keyInFile(start: string): Ed25519Jwk | undefined | "not-an-export";
/**
 * Whether a text is meant as a key, a thumbprint URI or a fingerprint. A command must never open such a text as a file: a forger
 * can send a file that is named after the real fingerprint.
 */
export declare function isKeyText(text: string): boolean;
/** Parses a key in any form that a person may have been given. */
export declare function parseExpectedKey(given: Ed25519Jwk | string): Promise<{
  fingerprint: string;
  key?: Ed25519Jwk;
}>;
