/**
 * A request's notification should stay while the person can decide it, and go when the request ends. The client's push handler cannot
 * know that. This one stores the new requests and outcomes first, and tells it which requests are open.
 */
import { type AgentAddress, type Endpoint, markHidden, type OpenOptions, readContent } from "@conclave/client";
import { authorAndText, handlePushWith, type OpenPosts, tidyProse } from "@conclave/client/extension";
import type { DescribePost, PushMessageEvent } from "@conclave/client/service-worker";
import { RequestReceiver } from "../deciding/request_receiver.js";
import type { DeliveredRequest } from "../deciding/rules/received.js";
import { approvalPartsOf } from "../parts.js";

/**
 * Like `handlePush` of `@conclave/client/service-worker`, and in its place. It also shows each open request for approval, and closes
 * that notification when the request ends. It hides the posts of an asker that a page has named in `formerly`.
 *
 * It starts the package like `startApprovals`. So a device that also asks for approvals reads and acknowledges their decisions.
 *
 * @throws the errors of that function.
 */
export function handlePush(
  event: PushMessageEvent,
  options: OpenOptions | Promise<OpenOptions>,
  describe: DescribePost = askerAndText,
): Promise<void> {
  return handlePushWith(event, options, describe, openRequests);
}

/** A request's notification has only its question. The page shows the rest of it. */
const askerAndText: DescribePost = (post, from) => {
  const { approval, text } = readContent(post.content);
  const description = authorAndText(post, from);
  return approval === undefined ? description : { ...description, body: markHidden(tidyProse(text)) };
};

/** Stores the known askers' new requests and outcomes, and finds each post whose request this device can still decide. */
export async function openRequests(endpoint: Endpoint, known: ReadonlySet<AgentAddress>): Promise<OpenPosts> {
  const parts = approvalPartsOf(endpoint);
  // The agents that a successor has replaced. Their keys may be stolen.
  const former = await parts.formerAskers.get();
  const trusted = new Set([...known].filter((agent) => !former.includes(agent)));
  await new RequestReceiver(parts, trusted).catchUp();
  const open = new Set<string>();
  for await (const name of parts.receivedRequests.openNames()) {
    const { delivered, own, endings } = (await parts.receivedRequests.table.find(name)) as DeliveredRequest;
    if (own === undefined && endings.length === 0 && delivered.post !== undefined) open.add(delivered.post);
  }
  return { trusted, open };
}
