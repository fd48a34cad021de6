// A STAND-IN for your login: it believes any address that a visitor types. Replace this file before you deploy.
//
// Conclave needs only `authenticate`. Return an id that is unique, and that a user cannot choose.

import { env } from "cloudflare:workers";

// Only .dev.vars sets this variable, and no deploy uploads that file. Cloudflare refuses a Worker that throws here.
if (env.STAND_IN_LOGIN !== "local") {
  throw new Error(
    "The stand-in login lets anybody sign in as anybody. To deploy, replace worker/login.ts. " +
      "To run on your own machine, put STAND_IN_LOGIN=local into .dev.vars.",
  );
}

const COOKIE = "stand-in-user";
const LOCAL_HOSTS = ["localhost", "127.0.0.1", "[::1]"];
const EMAIL = /^[\w.+-]{1,64}@[\w.-]{1,128}$/;

/** A second lock, in case the variable reaches a server after all. */
const isLocal = (request: Request) => LOCAL_HOSTS.includes(new URL(request.url).hostname);

/** Says who sent a request. */
export async function authenticate(request: Request): Promise<{ user: string } | null> {
  const cookie = request.headers
    .get("cookie")
    ?.split("; ")
    .find((pair) => pair.startsWith(`${COOKIE}=`));
  const user = cookie?.slice(COOKIE.length + 1) ?? "";
  return isLocal(request) && EMAIL.test(user) ? { user } : null;
}

/** Answers the page's requests about the login. Returns null for all others. */
export async function routeLogin(request: Request): Promise<Response | null> {
  if (!isLocal(request)) return new Response("The stand-in login works only on localhost.", { status: 403 });
  switch (`${request.method} ${new URL(request.url).pathname}`) {
    case "GET /api/me":
      return Response.json(await authenticate(request));
    case "POST /api/login": {
      const email = new URLSearchParams(await request.text()).get("email")?.toLowerCase() ?? "";
      return EMAIL.test(email) ? goHome(email, 30 * 86_400) : new Response("That is no address.", { status: 400 });
    }
    case "POST /api/logout":
      return goHome("", 0);
    default:
      return null;
  }
}

function goHome(user: string, seconds: number): Response {
  const cookie = `${COOKIE}=${user}; Max-Age=${seconds}; Path=/; HttpOnly; SameSite=Lax`;
  return new Response(null, { status: 303, headers: { location: "/", "set-cookie": cookie } });
}
