// Builds Registry registration requests with Node's crypto module.

import { generateKeyPairSync, randomBytes, sign } from "node:crypto";

/** @typedef {{ [name: string]: string | Texts | undefined }} Texts */

const DOMAIN = "conclave/v1/register\0";
const DEFAULT_PRINCIPAL = "prn_AAAAAAAAAAAAAAAAAAAAAA";

/**
 * Serializes `value` as canonical JSON (RFC 8785). Supports strings and nested objects with ASCII keys.
 * @param {string | Texts | undefined} value @returns {string}
 */
export function canonical(value) {
  if (typeof value !== "object") return JSON.stringify(value);
  return `{${Object.keys(value)
    .sort()
    .map((key) => `${JSON.stringify(key)}:${canonical(value[key])}`)
    .join(",")}}`;
}

/** Generates an Ed25519 key pair, with the public key as a JWK. */
export function newKeyPair() {
  const { publicKey, privateKey } = generateKeyPairSync("ed25519");
  const { crv, kty, x } = publicKey.export({ format: "jwk" });
  return { jwk: { crv, kty, x }, privateKey };
}

function newOperationId() {
  return `opn_${randomBytes(16).toString("base64url")}`;
}

/**
 * Builds the fields of a `RegisterRequest`, including the signature that proves possession of the key.
 * @param {ReturnType<typeof newKeyPair>} keys @param {string} agentName @param {string} [principalId]
 */
export function registration({ jwk, privateKey }, agentName, operationId = newOperationId(), principalId = undefined) {
  const value = { agentName, operationId, principalId: principalId ?? DEFAULT_PRINCIPAL, publicKey: jwk };
  const proof = sign(null, Buffer.from(DOMAIN + canonical(value)), privateKey);
  return { operationId, agentName, principalId, publicJwk: Buffer.from(canonical(jwk)), proof };
}
