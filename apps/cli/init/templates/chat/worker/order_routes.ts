// The HTTP routes for a user's own orders and receipts. Only signed-in users get this far.

import type { UserAddress } from "@conclave/client";
import { assistants } from "./placement.ts";

/** An order belongs to one user, so no cache may store it. */
const PRIVATE = { "cache-control": "no-store" };

export async function routeOrders(request: Request, env: Env, user: UserAddress): Promise<Response> {
  const assistant = assistants(env).getByName("assistant");
  const { pathname, searchParams } = new URL(request.url);
  // The page names the user whom it shows, because someone else may have signed in from another tab.
  if ((searchParams.get("user") ?? user) !== user) return new Response(null, { status: 401, headers: PRIVATE });

  switch (`${request.method} ${pathname}`) {
    case "GET /api/orders":
      return Response.json(await assistant.listOrders(user, searchParams.get("before")), { headers: PRIVATE });
    case "GET /api/orders/receipt": {
      const id = searchParams.get("order") ?? "";
      const receipt = await assistant.readReceipt(user, id);
      if (!receipt) return new Response("You have no such receipt.", { status: 404, headers: PRIVATE });
      const disposition = `attachment; filename="receipt-${id.slice(-8)}.jsonl"`;
      const headers = { ...PRIVATE, "content-type": "application/jsonl", "content-disposition": disposition };
      return new Response(receipt, { headers });
    }
    default:
      return new Response(null, { status: 404 });
  }
}
