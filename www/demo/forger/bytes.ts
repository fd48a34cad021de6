import { ed25519, x25519 } from "@noble/curves/ed25519.js";
import { concatBytes, utf8ToBytes } from "@noble/hashes/utils.js";

import { fromBase64url, toBase64url } from "../../../web-client/ts/rules/util/base64url.js";
import type { Member } from "../../../web-client/ts/rules/evidence/history_lines.js";

type Part = string | ArrayLike<number>;

/** Joins bytes and UTF-8 text. */
export const joinBytes = (...parts: Part[]) =>
  concatBytes(...parts.map((part) => (typeof part === "string" ? utf8ToBytes(part) : Uint8Array.from(part))));

/** Encodes as base64url. */
export const toBase64Url = (part: Part) => toBase64url(joinBytes(part));

/** The four big-endian bytes of a number. */
export const uint32 = (value: number) => Uint8Array.of(value >>> 24, value >>> 16, value >>> 8, value);

/** The info from which a key of a conversation is derived (decision 0023). */
export const keyInfo = (purpose: string, conversationId: string) =>
  joinBytes(`conclave/v1/${purpose}\0`, fromBase64url(conversationId.slice(4)));

/** X25519 between a secret and a member's key. */
export const deriveSharedSecret = (secret: Uint8Array, { publicKey }: Member) =>
  x25519.getSharedSecret(secret, ed25519.utils.toMontgomery(fromBase64url(publicKey.x)));
