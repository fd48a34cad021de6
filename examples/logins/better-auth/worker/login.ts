// Replaces the starter's login with Better Auth, which uses a session cookie and stores users in a D1 database.

import { env } from "cloudflare:workers";
import { betterAuth } from "better-auth";

const SESSION_SECONDS = 7 * 86_400;

function createLogin() {
  const settings = { database: env.DB, baseURL: env.BETTER_AUTH_URL, secret: env.BETTER_AUTH_SECRET };
  const session = { expiresIn: SESSION_SECONDS, updateAge: SESSION_SECONDS / 7 };
  return { ...settings, auth: betterAuth({ ...settings, session, emailAndPassword: { enabled: true } }) };
}

let login = createLogin();

/** Returns Better Auth for the current settings. Cloudflare can change a secret without restarting the Worker. */
function getAuth() {
  const { database, baseURL, secret } = login;
  if (database !== env.DB || baseURL !== env.BETTER_AUTH_URL || secret !== env.BETTER_AUTH_SECRET)
    login = createLogin();
  return login.auth;
}

/** Identifies the user who sent a request. Returns their id, because their email address has not been verified. */
export async function authenticate({ headers }: Request): Promise<{ user: string } | null> {
  // Conclave's responses cannot set cookies, so leave it to the page to renew the session.
  const session = await getAuth().api.getSession({ headers, query: { disableRefresh: true } });
  return session && { user: session.user.id };
}

/** Handles the login routes. Returns `null` for any other request. */
export async function routeLogin(request: Request): Promise<Response | null> {
  return new URL(request.url).pathname.startsWith("/api/auth/") ? getAuth().handler(request) : null;
}
