// A STAND-IN for your login: it trusts any email address that a visitor types. Replace this file before you deploy.
//
// Conclave only needs `authenticate`. Return a user id that is unique and that users cannot choose themselves.

import { env } from "cloudflare:workers";
import { EMAIL_ADVICE, parseEmail } from "./email.ts";

// Only .dev.vars sets this variable, and that file is never deployed. Cloudflare rejects a Worker that throws on
// startup, so this login cannot be deployed by accident.
if (env.STAND_IN_LOGIN !== "local") {
  throw new Error(
    "The stand-in login lets anyone sign in as any user. To deploy, replace worker/login.ts. " +
      "To run locally, add STAND_IN_LOGIN=local to .dev.vars.",
  );
}

const COOKIE = "stand-in-user";
const LOCAL_HOSTS = ["localhost", "127.0.0.1", "[::1]"];
const NOT_LOCAL =
  "The stand-in login works only on localhost. " +
  "If wrangler.jsonc has `routes`, run `wrangler dev --no-infer-origin-from-routes`.";

/**
 * Returns whether the request is addressed to localhost. This is a second safeguard, in case STAND_IN_LOGIN is ever set
 * on a server.
 */
const isLocal = (request: Request) => LOCAL_HOSTS.includes(new URL(request.url).hostname);

/** Returns the user who sent the request, or `null` if nobody is signed in. */
export async function authenticate(request: Request): Promise<{ user: string } | null> {
  const cookie = request.headers
    .get("cookie")
    ?.split("; ")
    .find((pair) => pair.startsWith(`${COOKIE}=`));
  // Unlike `decodeURIComponent`, this does not throw for a malformed cookie. It would read a plus sign as a space.
  const email = new URLSearchParams(cookie?.replaceAll("+", "%2B")).get(COOKIE) ?? "";
  const user = parseEmail(email);
  return isLocal(request) && user ? { user } : null;
}

/**
 * Handles the login routes: `/api/me`, `/api/login` and `/api/logout`. Returns `null` for any other route, but responds
 * with 403 to every request that is not addressed to localhost.
 */
export async function routeLogin(request: Request): Promise<Response | null> {
  if (!isLocal(request)) return new Response(NOT_LOCAL, { status: 403 });
  switch (`${request.method} ${new URL(request.url).pathname}`) {
    case "GET /api/me":
      return Response.json(await authenticate(request));
    case "POST /api/login": {
      const email = parseEmail(new URLSearchParams(await request.text()).get("email") ?? "");
      return email ? redirectHome(email, 30 * 86_400) : new Response(EMAIL_ADVICE, { status: 400 });
    }
    case "POST /api/logout":
      return redirectHome("", 0);
    default:
      return null;
  }
}

function redirectHome(user: string, seconds: number): Response {
  const cookie = `${COOKIE}=${encodeURIComponent(user)}; Max-Age=${seconds}; Path=/; HttpOnly; SameSite=Lax`;
  return new Response(null, { status: 303, headers: { location: "/", "set-cookie": cookie } });
}
