// Creates an order's receipt: a timestamped excerpt of the conversation that includes the proposal and the "Yes".

import { type Endpoint, readContent } from "@conclave/client";
import wasm from "@conclave/client/conclave_web_client_bg.wasm";
import { checkExport, type Report, severityOf } from "@conclave/client/verify";
import type { Order } from "./order_store.ts";
import { DISTANCE_MAX, widen } from "./receipt_range.ts";

/**
 * Returns the receipt, and the warnings that the verify page would show for it. Returns `undefined` while a post that
 * the receipt needs is not certified yet.
 *
 * @throws if the Registry is unreachable.
 */
export async function createReceipt(endpoint: Endpoint, order: Order, signal: AbortSignal) {
  const { conversation, proposalPosition, yesPosition } = order;
  const uncertified = endpoint.state.posts;
  const nearby = { after: Math.max(yesPosition - DISTANCE_MAX, 0), limit: 2 * DISTANCE_MAX + 1, signal };
  const { entries } = await endpoint.history(conversation, nearby);
  const posts = entries.map(({ hash, position, content }) => ({
    hash,
    position,
    context: readContent(content).context,
  }));
  const { from, to, absent } = widen({ from: proposalPosition, to: yesPosition }, posts);
  if (uncertified.some(({ address, hash }) => address === conversation && absent.includes(hash))) return undefined;

  const { file } = await endpoint.excerpt(conversation, { from, to, signal });
  const report = await checkExport(file, { key: await endpoint.registryKey(), wasm, signal });
  return { file: await file.arrayBuffer(), warnings: warningsOf(report) };
}

/** Returns the kinds of warnings in a report. One about a name is ignored, because it would block that user forever. */
function warningsOf({ verdict, findings }: Report): string[] {
  if (verdict === "failed") return [verdict];
  const doubts = findings.flatMap((finding) => (finding.support === "full" ? [] : finding.doubts));
  return doubts.filter((doubt) => severityOf([doubt]) === "warning" && doubt !== "unclear-member");
}
