// @ts-nocheck
// Cards that pass the real checks, with signatures that cost nothing. Nobody forges one in the simulated year.

import { hash } from "node:crypto";

const BASE32 = "abcdefghijklmnopqrstuvwxyz234567";

export const digestOf = (text) => hash("sha256", text, "base64url");
const encodeJson = (value) => Buffer.from(JSON.stringify(value)).toString("base64url");

/** Its members are in the order that a thumbprint needs (RFC 7638). */
const REGISTRY_KEY = { crv: "Ed25519", kty: "OKP", x: digestOf("registry") };

const CARD_HEADER = encodeJson({
  alg: "Ed25519",
  kid: `urn:ietf:params:oauth:jwk-thumbprint:sha-256:${digestOf(JSON.stringify(REGISTRY_KEY))}`,
  typ: "application/vnd.sharness.agent-card+jws",
});

function deviceName(id) {
  const bits = Array.from(id, (byte) => byte.toString(2).padStart(8, "0")).join("");
  return `u-${`${bits}00`.replace(/.{5}/g, (five) => BASE32[Number.parseInt(five, 2)])}`;
}

/** Returns a device of `user`, or without one the program with the name `label`. */
export function createIdentity(label, user) {
  const id = hash("sha256", label, "buffer").subarray(0, 16);
  const principal = hash("sha256", `conclave/v1/user\0${user?.slice("user:".length)}`, "buffer");
  const claims = {
    agentId: `agt_${id.toString("base64url")}`,
    agentName: user ? deviceName(id) : label,
    principalId: user ? `prn_${principal.toString("base64url", 0, 16)}` : "",
    publicKey: { ...REGISTRY_KEY, x: digestOf(label) },
    issuedAt: "2027-01-01T00:00:00Z",
  };
  const signed = { protected: CARD_HEADER, signature: "AA" };
  return {
    ...claims,
    label,
    user,
    address: `agent:${claims.agentName}`,
    card: { payload: encodeJson(claims), signatures: [signed] },
  };
}

/**
 * Makes this thread's Web Crypto deterministic. The real digest ends on another thread, at a time that no seed
 * controls.
 */
export function seedCrypto(draw) {
  crypto.subtle.digest = async (_, bytes) => Uint8Array.from(hash("sha256", bytes, "buffer")).buffer;
  crypto.getRandomValues = (bytes) => {
    for (let index = 0; index < bytes.length; index++) bytes[index] = draw(256);
    return bytes;
  };
  crypto.randomUUID = () => `${draw(2 ** 32)}-${draw(2 ** 32)}`;
}
