// Exchanges the session cookie for a token, because the browser does not send the cookie to the Worker's origin.
import { signToken } from "@/lib/conclave/protocol";
import { userOf } from "@/lib/session";

// The page asks for a token before every call, so let the browser cache it until the cookie changes. A cache in the
// page's memory would let another tab sign the user back in after they had signed out.
const CACHED = { "cache-control": "private, max-age=60", vary: "cookie" };
const UNCACHED = { "cache-control": "no-store" };

export async function GET(request: Request): Promise<Response> {
  if (request.headers.get("sec-fetch-site") !== "same-origin")
    return new Response(null, { status: 403, headers: UNCACHED });
  const user = await userOf(request);
  const token = user ? await signToken(process.env.WORKER_SECRET, "login", { sub: user }) : null;
  return Response.json({ token }, { headers: token ? CACHED : UNCACHED });
}
