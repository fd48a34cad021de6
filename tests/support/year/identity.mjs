// @ts-nocheck
// Creates agent cards that pass the real validation but carry dummy signatures, which are free to compute. The
// simulated year does not include forged cards.

import { createCipheriv, createDecipheriv, hash } from "node:crypto";

const BASE32 = "abcdefghijklmnopqrstuvwxyz234567";

export const digestOf = (text) => hash("sha256", text, "base64url");
const encodeJson = (value) => Buffer.from(JSON.stringify(value)).toString("base64url");

/** The Registry's public key as a JWK. Its members are in the order required for computing a thumbprint (RFC 7638). */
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

/** Creates the identity of a device of `user`, or of an agent named `label` if `user` is omitted. */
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
 * Makes this thread's Web Crypto deterministic. `digest` is replaced too, because the real one completes on another
 * thread, with timing that the seed does not control.
 */
export function seedCrypto(draw) {
  crypto.subtle.digest = async (_, bytes) => Uint8Array.from(hash("sha256", bytes, "buffer")).buffer;
  crypto.getRandomValues = (bytes) => {
    for (let index = 0; index < bytes.length; index++) bytes[index] = draw(256);
    return bytes;
  };
  crypto.randomUUID = () => `${draw(2 ** 32)}-${draw(2 ** 32)}`;
}

/** Makes Web Crypto encrypt and decrypt files on this thread too, for the same reason. */
export function seedCipher() {
  crypto.subtle.importKey = async (_, key) => key;
  crypto.subtle.encrypt = async ({ iv }, key, plain) => {
    const cipher = createCipheriv("aes-256-gcm", key, iv);
    return Uint8Array.from(Buffer.concat([cipher.update(plain), cipher.final(), cipher.getAuthTag()])).buffer;
  };
  crypto.subtle.decrypt = async ({ iv }, key, sealed) => {
    const cipher = createDecipheriv("aes-256-gcm", key, iv).setAuthTag(sealed.subarray(-16));
    return Uint8Array.from(Buffer.concat([cipher.update(sealed.subarray(0, -16)), cipher.final()])).buffer;
  };
}
