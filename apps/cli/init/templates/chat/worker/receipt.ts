// Creates an order's receipt: a timestamped excerpt of the conversation that includes the proposal and the "Yes".

import { type Endpoint, readContent } from "@conclave/client";
import wasm from "@conclave/client/conclave_web_client_bg.wasm";
import { checkExport, fileWarnings, type Report } from "@conclave/client/verify";
import type { Order } from "./order_store.ts";
import { DISTANCE_MAX, widenToCitedPosts } from "./receipt_range.ts";

/** How long after the "Yes" a receipt waits for a listed post to be certified. Its author may have abandoned it. */
const WAIT_MS_MAX = 60_000;

/** The maximum size of a receipt. A row holds 2 MB, which only long posts in the largest groups can exceed. */
const BYTES_MAX = 1_900_000;

/**
 * Returns the receipt, and the kinds of warnings that make it unusable. Returns `undefined` while it waits for a post.
 *
 * @throws if the Registry is unreachable.
 */
export async function createReceipt(endpoint: Endpoint, order: Order, signal: AbortSignal) {
  const { conversation, proposalPosition, yesPosition, approvedAt } = order;
  const nearby = { after: Math.max(yesPosition - DISTANCE_MAX, 0), limit: 2 * DISTANCE_MAX + 1, signal };
  const { entries } = await endpoint.history(conversation, nearby);
  const posts = entries.map((entry) => ({ ...entry, context: readContent(entry.content).context }));
  const { from, to, isMissingPost } = widenToCitedPosts({ from: proposalPosition, to: yesPosition }, posts);
  if (isMissingPost && Date.now() < approvedAt + WAIT_MS_MAX) return undefined;

  const { file } = await endpoint.excerpt(conversation, { from, to, signal });
  const report = await checkExport(file, { key: await endpoint.registryKey(), wasm, signal });
  return { file: await file.arrayBuffer(), warnings: file.size > BYTES_MAX ? ["too-large"] : warningKinds(report) };
}

/**
 * Returns the kinds of warnings in a report. In a direct conversation, one about the user's name is ignored, because it
 * would block that user forever. In a group it counts, because the user could have added a look-alike on purpose.
 */
function warningKinds(report: Report): string[] {
  const ignored = report.result?.members.length === 2 ? "unclear-member" : undefined;
  return fileWarnings(report).filter((warning) => warning !== ignored);
}
