// The Worker: Conclave's backend at /conclave/, and the app's own routes at /api/.

import { routeConclave } from "conclave/worker";
import { authenticate, routeLogin } from "./login.ts";

export { ConclaveEntrypoint, ConclaveRegistry, ConclaveSequencer, ConclaveShard } from "conclave/worker";
export { Shop } from "./shop.ts";

export default {
  async fetch(request, env, ctx) {
    return (await routeConclave(request, env, ctx, { authenticate })) ?? routeApp(request, env);
  },
} satisfies ExportedHandler<Env>;

async function routeApp(request: Request, env: Env): Promise<Response> {
  const { origin, pathname } = new URL(request.url);
  // Another site can make a browser send a form here, with the user's cookie.
  if ((request.headers.get("origin") ?? origin) !== origin) return new Response(null, { status: 403 });

  if (request.method === "POST" && pathname === "/api/orders") {
    const login = await authenticate(request);
    if (login === null) return new Response("Sign in first.", { status: 401 });
    await env.Shop.getByName("shop").order(login.user, crypto.randomUUID());
    return new Response(null, { status: 202 });
  }
  return (await routeLogin(request)) ?? new Response(null, { status: 404 });
}
