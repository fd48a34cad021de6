import type { Ed25519Jwk } from "../types.js";
/** Returns a key as canonical JSON, or `undefined` if it is not an object. The wasm module validates the key. */
export declare function keyJson(key: unknown): string | undefined;
/** Parses a key's JSON. Returns `undefined` for any other text. */
export declare function parseJwk(text: string): Ed25519Jwk | undefined;
/**
 * Returns the option `registryKey` as the text that the wasm module compares: a thumbprint URI, a fingerprint as 32 lowercase digits,
 * or a key's canonical JSON. Another spelling of the right key must not look like a false Registry.
 *
 * @throws {@link OpenError} `invalid-options`
 */
export declare function encodeRegistryKey(key: string | Ed25519Jwk | undefined): string | undefined;
