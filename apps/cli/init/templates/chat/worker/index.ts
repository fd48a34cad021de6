// The Worker: Conclave's backend at /conclave/, and the app's own routes at /api/.

import { authenticateWithSecret, routeOperator } from "@conclave/client/cloudflare";
import { routeConclave } from "conclave/worker";
import { routeAssistant } from "./assistant_routes.ts";
import { authenticate, routeLogin } from "./login.ts";
import { routeOrders } from "./order_routes.ts";
import { assistants } from "./placement.ts";

export { ConclaveEntrypoint, ConclaveRegistry, ConclaveSequencer, ConclaveShard } from "conclave/worker";
export { Assistant } from "./assistant.ts";

export default {
  async fetch(request, env, ctx) {
    // Lets `npx conclave operate` check the assistant's health and erase a user's data from it.
    const authenticateOperator = authenticateWithSecret("assistant", env.CONCLAVE_OPERATOR_TOKEN);
    return (
      (await routeConclave(request, env, ctx, { authenticate })) ??
      (await routeOperator(request, assistants(env), { authenticateOperator })) ??
      routeApp(request, env)
    );
  },
} satisfies ExportedHandler<Env>;

async function routeApp(request: Request, env: Env): Promise<Response> {
  const { origin, pathname } = new URL(request.url);
  // Reject cross-origin requests, because another site can make the browser submit a form here with the user's cookie
  // (CSRF).
  if ((request.headers.get("origin") ?? origin) !== origin) return new Response(null, { status: 403 });

  const isForOrders = pathname.startsWith("/api/orders");
  if (isForOrders || pathname.startsWith("/api/assistant")) {
    const login = await authenticate(request);
    if (login === null) return new Response(null, { status: 401 });
    return (isForOrders ? routeOrders : routeAssistant)(request, env, `user:${login.user}`);
  }
  return (await routeLogin(request)) ?? new Response(null, { status: 404 });
}
