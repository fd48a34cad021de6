/** Creates an order's receipt: a timestamped excerpt of the conversation that includes the proposal and the "Yes". */
import type { Order } from "../../agents/rules/order.js";
import { PROPOSAL_LIMITS } from "../../agents/rules/order_posts.js";
import wasm from "../../conclave_web_client_bg.wasm";
import type { Endpoint } from "../../endpoint/endpoint.js";
import { checkExport } from "../../evidence/check_export.js";
import { fileWarnings, postObjections } from "../../evidence/reliance.js";
import { readContext } from "../../rules/content/read.js";
import { widenToCitedPosts } from "./rules/receipt_range.js";
import { judgeReceipt, type ReceiptVerdict } from "./rules/receipt_verdict.js";

/** How long after the "Yes" a receipt waits for a listed post to be certified. Its author may have abandoned it. */
const WAIT_MS_MAX = 60_000;

/**
 * Returns the receipt and whether it is usable, or `undefined` while it waits for a post.
 *
 * @throws if the Registry is unreachable.
 */
export async function createReceipt(
  endpoint: Endpoint,
  { conversation, proposalPosition, yesPosition, approvedAt }: Order,
  signal: AbortSignal,
): Promise<{ file: ArrayBuffer; verdict: ReceiptVerdict } | undefined> {
  const distance = PROPOSAL_LIMITS.posts;
  const nearby = { after: Math.max(yesPosition - distance, 0), limit: 2 * distance + 1, signal };
  const { entries } = await endpoint.history(conversation, nearby);
  const posts = entries.map((entry) => ({ ...entry, context: readContext(entry.content) }));
  const { from, to, isMissingPost } = widenToCitedPosts({ from: proposalPosition, to: yesPosition }, posts);
  if (isMissingPost && Date.now() < approvedAt + WAIT_MS_MAX) return undefined;

  const { file, states } = await endpoint.excerpt(conversation, { from, to, signal });
  const report = await checkExport(file, { key: await endpoint.registryKey(), wasm, signal });
  const objections = [proposalPosition, yesPosition].flatMap((position) => postObjections(report, position - from));
  const hasOtherPosts = to - from > 1;
  const verdict = judgeReceipt({ objections, warnings: fileWarnings(report), states, bytes: file.size, hasOtherPosts });
  return { file: await file.arrayBuffer(), verdict };
}
