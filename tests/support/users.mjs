// Configuration and login tokens for a deployment with user authentication:
//
//     const deployment = await Deployment.start({ shards: 1, variables: WITH_USERS });
//     const dana = await Endpoint.open({ url: deployment.url, credential: await loginToken("dana@example.org") });
//     const shop = await Endpoint.open({ url: deployment.url, name: "shop", credential: PROGRAM_KEY });

import { exportSPKI } from "jose";
import { connect } from "./clients.mjs";
import { keyPair, now, sign } from "./issuer.mjs";

const pair = await keyPair("app", "EdDSA");
const APP_CLAIMS = { aud: "app", iss: "https://login.example" };

/** An API key for agents. It is not tied to a user, and can register any available name. */
export const PROGRAM_KEY = "an-api-key-for-the-programs-of-a-test";

/**
 * The environment variables for a deployment that authenticates users with tokens from `loginToken`. The signing key is
 * generated per process, so they only match tokens issued by this process.
 */
export const WITH_USERS = {
  CONCLAVE_AUTH_ENABLED: "true",
  CONCLAVE_AUTH_KEYS: JSON.stringify([
    { kid: pair.kid, alg: pair.algorithm, public_key: await exportSPKI(pair.publicKey) },
  ]),
  CONCLAVE_AUTH_AUDIENCES: APP_CLAIMS.aud,
  CONCLAVE_AUTH_ISSUERS: APP_CLAIMS.iss,
  CONCLAVE_AUTH_API_KEY_PROGRAMS: PROGRAM_KEY,
  CONCLAVE_REGISTRY_POLICY: "user:uid",
};

/**
 * Returns a login token for `user` that is valid for an hour, unless `claims` overrides that. Each token has a
 * different subject, as it would after a new login.
 */
export function loginToken(/** @type {string} */ user, claims = {}) {
  return sign(pair, { ...APP_CLAIMS, uid: user, sub: crypto.randomUUID(), exp: now() + 3600, ...claims });
}

/** Logs `user` in at the deployment at `url`, and returns their sealing key. */
export async function sealingKey(/** @type {string} */ url, /** @type {string} */ user) {
  const headers = { authorization: `Bearer ${await loginToken(user)}` };
  return (await connect(url).registry.getSealingKey({}, { headers })).key;
}
