// Registers agents and signs their proofs with jose, a third-party implementation of JWS.

/** @import { KeyObject } from "node:crypto" */
/** @import { Clients } from "./messages.js" */
import { createHash, generateKeyPairSync } from "node:crypto";
import { CompactSign } from "jose";
import { connect } from "./clients.mjs";
import { registration } from "./registration.mjs";

/** @typedef {{ payload: string }} Card An agent's card, as a JWS. */
/** @typedef {Awaited<ReturnType<typeof registerAgent>>} Agent */

const PREFIX = createHash("sha256").update("conclave/v1/invitation-topic\0").digest().subarray(0, 16);

/** @param {Card} card @returns {{ agentId: string, agentName: string, publicKey: { x: string } }} */
export const cardClaims = (card) => JSON.parse(Buffer.from(card.payload, "base64url").toString());

/**
 * Returns the bytes of an agent's invitation topic. Removing the first byte gives the installation key to use in a
 * Welcome.
 * @param {Uint8Array} idBytes
 */
export function invitationTopic(idBytes) {
  return Buffer.concat([Buffer.of(1), PREFIX, idBytes]);
}

/**
 * Registers an agent. On the returned agent, `proof(claims, key)` signs a proof, optionally with different claims or a
 * different key, and `headers` contains a proof that is valid for ten minutes. Object keys here are written in sorted
 * order so that their JSON is canonical.
 * @param {string} url @param {string} name
 * @param {{ admissionToken?: string, headers?: HeadersInit, client?: Clients }} [options]
 */
export async function registerAgent(url, name, { admissionToken, headers, client = connect(url) } = {}) {
  const { publicKey, privateKey } = generateKeyPairSync("ed25519");
  const { crv, kty, x } = publicKey.export({ format: "jwk" });
  const request = registration({ jwk: { crv, kty, x }, privateKey }, name);
  const { result } = await client.registry.register({ ...request, admissionToken }, { headers });
  if (result.case !== "agentCard") throw new Error(`the Registry refused ${name} with reason ${result.value}`);
  /** @type {Card} */
  const card = JSON.parse(Buffer.from(result.value).toString());
  const id = cardClaims(card).agentId;
  const idBytes = Buffer.from(id.slice("agt_".length), "base64url");
  const { identifier } = await client.configuration.getConfiguration({});
  /** @param {{ iat?: number }} [claims] @param {KeyObject} [key] */
  const proof = (claims = {}, key = privateKey) => {
    const iat = claims.iat ?? Math.floor(Date.now() / 1000);
    return new CompactSign(Buffer.from(JSON.stringify({ aud: identifier, card, exp: iat + 600, iat, ...claims })))
      .setProtectedHeader({ alg: "EdDSA", typ: "conclave-agent+jwt" })
      .sign(key);
  };
  const agent = { name, id, idBytes, card, privateKey, publicKey, invitationTopic: invitationTopic(idBytes), proof };
  return { ...agent, headers: { "conclave-agent": await proof() } };
}
