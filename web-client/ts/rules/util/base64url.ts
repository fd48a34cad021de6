/** Unpadded base64url (RFC 4648, section 5). */
import type { Bytes } from "./bytes.js";

/** Encodes bytes as base64url. */
export function toBase64url(bytes: Uint8Array): string {
  return btoa(String.fromCharCode(...bytes))
    .replaceAll("+", "-")
    .replaceAll("/", "_")
    .replaceAll("=", "");
}

/** Decodes base64url. */
export function fromBase64url(text: string): Bytes {
  const binary = atob(text.replaceAll("-", "+").replaceAll("_", "/"));
  // A plain loop is faster than `Uint8Array.from`, which calls a function per byte. That matters because one page of
  // history contains hundreds of signed statements.
  const bytes = new Uint8Array(binary.length);
  for (let at = 0; at < binary.length; at += 1) bytes[at] = binary.charCodeAt(at);
  return bytes;
}
