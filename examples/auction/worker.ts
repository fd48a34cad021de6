// The auction's routes. The seller calls `POST /lot-1/start` and `GET /lot-1/status`, and the deployment calls
// `POST /lot-1/webhook`. README.md has the commands.

import type { Party } from "@conclave/client/app";
import { withPlacement } from "@conclave/client/cloudflare";
import type { Env } from "./auctioneer.ts";
import { BIDDERS_MAX } from "./rules.ts";

export { Auctioneer } from "./auctioneer.ts";

/** Matches a route. Anyone can call the webhook, so the number of lots, and therefore of objects, is limited. */
const ROUTE = /^POST \/lot-\d{1,3}\/(start|webhook)$|^GET \/lot-\d{1,3}\/status$/;

/** The longest bidding period or grace period: 30 days. */
const SECONDS_MAX = 30 * 86_400;

const USAGE =
  `send JSON with "bidders" (1 to ${BIDDERS_MAX} addresses), "seconds" (1 to ${SECONDS_MAX}) ` +
  `and "graceSeconds" (0 to ${SECONDS_MAX})`;

interface StartRequest {
  readonly bidders: readonly Party[];
  readonly seconds: number;
  readonly graceSeconds: number;
}

const isBetween = (value: unknown, least: number, most: number): boolean =>
  typeof value === "number" && value >= least && value <= most;

/** Checks the shape of a request. `startAuction` checks the addresses. */
function isStartRequest(body: unknown): body is StartRequest {
  const { bidders, seconds, graceSeconds }: Record<string, unknown> = Object(body);
  const hasBidders = Array.isArray(bidders) && isBetween(bidders.length, 1, BIDDERS_MAX);
  return hasBidders && isBetween(seconds, 1, SECONDS_MAX) && isBetween(graceSeconds, 0, SECONDS_MAX);
}

async function isSeller(request: Request, { SELLER_TOKEN }: Env): Promise<boolean> {
  if (!SELLER_TOKEN) return false;
  const digest = (text: string) => crypto.subtle.digest("SHA-256", new TextEncoder().encode(text));
  const given = await digest(request.headers.get("authorization") ?? "");
  return crypto.subtle.timingSafeEqual(given, await digest(`Bearer ${SELLER_TOKEN}`));
}

const refuse = (status: number, error: string): Response => Response.json({ error }, { status });

export default {
  async fetch(request, env) {
    const { pathname } = new URL(request.url);
    if (!ROUTE.test(`${request.method} ${pathname}`)) return refuse(404, "no such route; lots are lot-0 to lot-999");
    const [, lot = "", action] = pathname.split("/");
    const auctioneer = withPlacement(env.AUCTIONEER, env).getByName(lot);
    if (action === "webhook") return auctioneer.fetch(request);
    if (!(await isSeller(request, env))) return refuse(401, "send SELLER_TOKEN as a bearer token");
    if (action === "status") return Response.json(await auctioneer.status());

    // Expected: the body is not JSON, which the next line refuses.
    const body: unknown = await request.json().catch(() => undefined);
    if (!isStartRequest(body)) return refuse(400, USAGE);
    const closesAt = Date.now() + body.seconds * 1000;
    try {
      return Response.json(await auctioneer.startAuction(body.bidders, closesAt, closesAt + body.graceSeconds * 1000));
    } catch (error) {
      return refuse(422, error instanceof Error ? error.message : String(error));
    }
  },
} satisfies ExportedHandler<Env>;
