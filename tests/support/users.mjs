// A deployment with users, and their logins:
//
//   const deployment = await Deployment.start({ shards: 1, variables: WITH_USERS });
//   const dana = await Endpoint.open({ url: deployment.url, credential: await loginToken("dana@example.org") });
//   const shop = await Endpoint.open({ url: deployment.url, name: "shop", credential: PROGRAM_KEY });

import { exportSPKI } from "jose";
import { keyPair, now, sign } from "./issuer.mjs";

const pair = await keyPair("app", "EdDSA");
const APP_CLAIMS = { aud: "app", iss: "https://login.example" };

/** An API key. Its holder is no user, and may register any free name. */
export const PROGRAM_KEY = "an-api-key-for-the-programs-of-a-test";

/**
 * The variables of a deployment that takes user ids from the tokens of `loginToken`. They are valid in this process
 * only.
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
 * A token of `user` that is valid for an hour, unless `claims` differ. Each has another subject, as after a new login.
 */
export function loginToken(/** @type {string} */ user, claims = {}) {
  return sign(pair, { ...APP_CLAIMS, uid: user, sub: crypto.randomUUID(), exp: now() + 3600, ...claims });
}
