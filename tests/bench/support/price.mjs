// Counts the operations that Cloudflare bills for posts between four real endpoints, and computes their price. The
// entry point is `reportPrice`.

import { CountedDeployment } from "../../support/counting/counted_deployment.mjs";
import { Members } from "../../support/counting/members.mjs";
import { isQuick, reportValue } from "./figures.mjs";

const POSTS = isQuick ? 10 : 40;

/**
 * Cloudflare's list prices, in dollars per million. Twenty WebSocket messages to a Durable Object are billed as one
 * request.
 */
const PRICES = { workerRequest: 0.3, cpuMs: 0.02, objectRequest: 0.15, objectMessage: 0.15 / 20, row: 1 };

const priceOf = ({ clients, shards }) =>
  clients.calls.filter((call) => !call.startsWith("socket ")).length * PRICES.workerRequest +
  (shards.events - shards.messages) * PRICES.objectRequest +
  shards.messages * PRICES.objectMessage +
  shards.rowsWritten * PRICES.row;

/**
 * Reports the price of a million posts that each use `cpuMs` of CPU time, on a single-shard deployment configured with
 * `variables`.
 */
export async function reportPrice(way, cpuMs, variables) {
  const deployment = await CountedDeployment.start({ shards: 1, direct: true, variables });
  try {
    const posts = await Members.on(deployment, (members) => members.countPosts(POSTS));
    const dollars = posts.reduce((sum, counts) => sum + priceOf(counts), 0);
    reportValue(`the price of a million posts ${way}`, dollars / POSTS + cpuMs * PRICES.cpuMs, "dollars");
  } finally {
    await deployment.stop();
  }
}
