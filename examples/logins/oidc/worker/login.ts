// Verifies the token for the app's own routes. Conclave's backend verifies it separately, using the same variables.

import { env } from "cloudflare:workers";
import { createRemoteJWKSet, jwtVerify } from "jose";

let cached: { url: string; keys: ReturnType<typeof createRemoteJWKSet> } | undefined;

/** Returns the keys at the current URL. Cloudflare can change a variable without restarting the Worker. */
function getKeys() {
  const url: string = env.CONCLAVE_AUTH_JWKS_URL;
  if (cached?.url !== url) cached = { url, keys: createRemoteJWKSet(new URL(url)) };
  return cached.keys;
}

/** Logs a failure to fetch the issuer's keys. Invalid tokens are not logged, because anyone can send one. */
function logUnlessBadToken(error: { code?: string }): undefined {
  if (!/^ERR_(JWT_|JWS_|JWKS_.*MATCHING|JOSE_.*NOT_)/.test(error.code ?? "")) console.warn(error);
}

/** Identifies the user who sent a request. */
export async function authenticate({ headers }: Request): Promise<{ user: string } | null> {
  const token = headers.get("authorization")?.replace(/^Bearer /, "") ?? "";
  const expected = { issuer: env.CONCLAVE_AUTH_ISSUERS, audience: env.CONCLAVE_AUTH_AUDIENCES };
  const verified = await jwtVerify(token, getKeys(), expected).catch(logUnlessBadToken);
  return verified?.payload.sub ? { user: verified.payload.sub } : null;
}

/** Handles no routes, because the page signs in at the issuer and holds the tokens. */
export const routeLogin = async (_request: Request): Promise<Response | null> => null;
