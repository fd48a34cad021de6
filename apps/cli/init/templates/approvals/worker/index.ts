// The Worker: Conclave's backend at /conclave/, approvals for your programs at /conclave/approvals, and the app's own routes at /api/.

import { routeApprovals } from "@conclave/approvals/cloudflare";
import { agentWithSecret } from "@conclave/client/cloudflare";
import { routeConclave } from "conclave/worker";
import { authenticate, routeLogin } from "./login.ts";

export { ConclaveEntrypoint, ConclaveRegistry, ConclaveSequencer, ConclaveShard } from "conclave/worker";
export { Shop } from "./shop.ts";

export default {
  async fetch(request, env, ctx) {
    const callers = {
      authenticate: agentWithSecret("shop", env.APPROVALS_SECRET),
      // For `npx conclave approvals` and `operate`, which read, back up and erase the shop's requests.
      authenticateOperator: agentWithSecret("shop", env.CONCLAVE_OPERATOR_TOKEN),
      // Each user can read their own ended approvals, so that a new browser has them too.
      receipts: { agent: "shop", users: authenticate },
    };
    return (
      (await routeConclave(request, env, ctx, { authenticate })) ??
      (await routeApprovals(request, env.Shop, callers)) ??
      routeApp(request, env)
    );
  },
} satisfies ExportedHandler<Env>;

async function routeApp(request: Request, env: Env): Promise<Response> {
  const { origin, pathname } = new URL(request.url);
  // Another site can make a browser send a form here, with the user's cookie.
  if ((request.headers.get("origin") ?? origin) !== origin) return new Response(null, { status: 403 });

  if (pathname === "/api/orders") return routeOrders(request, env).catch(answerOutage);
  return (await routeLogin(request)) ?? new Response(null, { status: 404 });
}

/** A failure that will pass, such as the wait for a restore, gets 503. An error from the shop's object keeps its fields, but not its class. */
function answerOutage(error: { retryable?: boolean }): Response {
  if (!error.retryable) throw error;
  console.warn("the shop is unavailable:", error);
  return new Response(null, { status: 503 });
}

/** POST starts the order `id`, and DELETE cancels it. With an `id`, both are safe to repeat. */
async function routeOrders(request: Request, env: Env): Promise<Response> {
  const answer = (status: number) => new Response(null, { status });
  const login = await authenticate(request);
  if (login === null) return answer(401);
  const id = new URL(request.url).searchParams.get("id") ?? crypto.randomUUID();
  // A user chooses this key. It has no slash, so it cannot take a program's key such as "refund/7".
  if (!/^[\w-]{1,64}$/.test(id)) return answer(400);

  const shop = env.Shop.getByName("shop");
  if (request.method === "DELETE") return answer((await shop.cancel(login.user, id)) ? 204 : 404);
  if (request.method !== "POST") return answer(405);
  if (!(await env.OrderRate.limit({ key: login.user })).success) return answer(429);
  return answer((await shop.order(login.user, id)) ? 202 : 409);
}
