// A test token issuer: creates keys of every kind with the third-party library `jose`, and serves the key set over
// HTTP.

/** @import { JWTPayload } from "jose" */
import http from "node:http";
import { SignJWT, exportJWK, generateKeyPair } from "jose";
import { listen } from "./listen.mjs";

/** @typedef {Awaited<ReturnType<typeof keyPair>>} KeyPair */

/** The algorithms a deployment accepts. */
export const ALGORITHMS = ["RS256", "RS384", "RS512", "ES256", "ES384", "EdDSA"];

export const now = () => Math.floor(Date.now() / 1000);

/**
 * Generates a key pair with the key id `kid`, along with its public JWK.
 * @param {string} kid @param {string} algorithm
 */
export async function keyPair(kid, algorithm) {
  const { publicKey, privateKey } = await generateKeyPair(algorithm, { extractable: true });
  return {
    kid,
    algorithm,
    privateKey,
    publicKey,
    jwk: { ...(await exportJWK(publicKey)), kid, alg: algorithm, use: "sig" },
  };
}

/**
 * Returns a JWT with the given claims, signed with `pair`.
 * @param {KeyPair} pair @param {JWTPayload} claims
 */
export function sign(pair, claims, header = {}) {
  return new SignJWT(claims)
    .setProtectedHeader({ alg: pair.algorithm, kid: pair.kid, ...header })
    .sign(pair.privateKey);
}

/** An HTTP server that serves a JSON Web Key Set on the loopback address. */
export class KeySetServer {
  #server = http.createServer((request, response) => {
    this.requests += 1;
    if (this.misbehave) return this.misbehave(request, response);
    response.writeHead(200, { "content-type": "application/json" });
    response.end(JSON.stringify({ keys: this.keys.map(({ jwk }) => jwk) }));
  });
  /** The key set's URL. Its path must not appear in any log. */
  url = "";
  /** The number of requests that the server has received. */
  requests = 0;
  /** @type {KeyPair[]} The keys that are served. */
  keys = [];
  /** @type {http.RequestListener | undefined} An optional handler that replaces the normal response. */
  misbehave;

  /** @param {KeyPair[]} keys */
  static async start(keys) {
    const server = new KeySetServer();
    server.keys = keys;
    server.url = `${await listen(server.#server)}/a-private-path/jwks.json`;
    return server;
  }

  stop() {
    this.#server.closeAllConnections();
    this.#server.close();
  }
}
