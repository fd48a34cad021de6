/** Reads a Registry's key from text, and encodes it for the wasm module. */
import type { Ed25519Jwk } from "../types.js";

/** Returns a key as canonical JSON, or `undefined` if it is not an object. The wasm module validates the key. */
export function keyJson(key: unknown): string | undefined {
  if (typeof key !== "object" || key === null) return undefined;
  const { crv, kty, x } = key as Ed25519Jwk;
  return JSON.stringify({ crv, kty, x });
}

/** Parses a key's JSON. Returns `undefined` for any other text. */
export function parseJwk(text: string): Ed25519Jwk | undefined {
  try {
    const key = JSON.parse(text) as Ed25519Jwk;
    return typeof key.x === "string" ? key : undefined;
  } catch {
    return undefined;
  }
}
