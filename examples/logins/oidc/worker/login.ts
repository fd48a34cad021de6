// Checks the token for the app's own routes. Conclave's backend checks it by itself, with the same variables.

import { env } from "cloudflare:workers";
import { createRemoteJWKSet, jwtVerify } from "jose";

const keys = createRemoteJWKSet(new URL(env.CONCLAVE_AUTH_JWKS_URL));
const expected = { issuer: env.CONCLAVE_AUTH_ISSUERS, audience: env.CONCLAVE_AUTH_AUDIENCES };

/** Anybody can send a bad token. Only a failure to read the issuer's keys is worth a line in the log. */
function logUnlessBadToken(error: { code?: string }): undefined {
  if (!/^ERR_(JWT_|JWS_|JWKS_.*MATCHING|JOSE_.*NOT_)/.test(error.code ?? "")) console.warn(error);
}

/** Says who sent a request. */
export async function authenticate({ headers }: Request): Promise<{ user: string } | null> {
  const token = headers.get("authorization")?.replace(/^Bearer /, "") ?? "";
  const verified = await jwtVerify(token, keys, expected).catch(logUnlessBadToken);
  return verified?.payload.sub ? { user: verified.payload.sub } : null;
}

/** Answers the form "Sign out". The tokens are in the page, which must forget them. Returns null for other requests. */
export async function routeLogin(request: Request): Promise<Response | null> {
  if (request.method !== "POST" || new URL(request.url).pathname !== "/api/logout") return null;
  return new Response(null, { status: 303, headers: { location: "/?signed-out" } });
}
