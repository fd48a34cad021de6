import { ed25519, x25519 } from "@noble/curves/ed25519.js";
import { concatBytes, utf8ToBytes } from "@noble/hashes/utils.js";

import { fromBase64url, toBase64url } from "../../../web-client/ts/rules/util/base64url.js";
import type { Member } from "../../../web-client/ts/rules/evidence/history_lines.js";

type Part = string | ArrayLike<number>;

/** Concatenates byte arrays and strings, encoding the strings as UTF-8. */
export const joinBytes = (...parts: Part[]) =>
  concatBytes(...parts.map((part) => (typeof part === "string" ? utf8ToBytes(part) : Uint8Array.from(part))));

export const toBase64Url = (part: Part) => toBase64url(joinBytes(part));

/** Encodes a number as a big-endian 32-bit integer. */
export const uint32 = (value: number) => Uint8Array.of(value >>> 24, value >>> 16, value >>> 8, value);

/** Returns the HKDF `info` parameter for deriving one of a conversation's keys (decision 0023). */
export const keyInfo = (purpose: string, conversationId: string) =>
  joinBytes(`conclave/v1/${purpose}\0`, fromBase64url(conversationId.slice(4)));

/** Computes the X25519 shared secret from a private key and a member's public key. */
export const deriveSharedSecret = (secret: Uint8Array, { publicKey }: Member) =>
  x25519.getSharedSecret(secret, ed25519.utils.toMontgomery(fromBase64url(publicKey.x)));
