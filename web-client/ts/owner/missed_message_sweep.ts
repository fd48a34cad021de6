/**
 * Runs one page of a *sweep*, the periodic check of all topics of an agent in a Durable Object. The object sleeps until
 * a webhook wakes it, so without the sweep a lost webhook would leave a message unread.
 *
 * Each page renews the push subscriptions of a batch of topics, queries each topic's newest envelope, and queues the
 * conversations with unread envelopes for loading.
 */
import type { EndpointHandle } from "../conclave_web_client.js";
import { sequenceIdToReadTo } from "../rules/object/missed_message_sweep.js";
import { fromBase64url } from "../rules/util/base64url.js";
import { toHex } from "../rules/util/hex.js";
import { callOnce } from "../backend/calls.js";
import { topicToWire } from "../backend/envelopes.js";
import { QUERY_NEWEST } from "../backend/rpcs.js";
import type { Connection } from "../backend/transport/connection.js";
import type { PushReconciler } from "./push/reconciler.js";

/**
 * The number of topics per page. The deployment accepts 2,000 new subscriptions a minute, and a push call waits at most
 * 30 seconds, so a page must fit within that.
 */
const TOPICS = 500;

const QUERY_MS_MAX = 30_000;

interface SweepDependencies {
  readonly handle: EndpointHandle;
  readonly push: PushReconciler;
  readonly connection: Connection;
}

/**
 * Sweeps the page of topics that follows the topic `after`. Returns the page's last topic, or `undefined` if this was
 * the final page.
 */
export async function checkTopicsForMissedEnvelopes(
  { handle, push, connection }: SweepDependencies,
  after: string,
): Promise<string | undefined> {
  // Renew the subscriptions before querying, so that every envelope is either found by the query or triggers a webhook.
  const { topics, next } = await push.reconcileTopicPage(after, () => handle.list_topic_read_states(after, TOPICS));
  const byHex = new Map(topics.map((read) => [toHex(fromBase64url(read.topic)), read]));
  const request = { topics: [...byHex.keys()].map(topicToWire), includeFullEnvelope: false };
  const newest = byHex.size > 0 ? await callOnce(connection, QUERY_NEWEST, request, { timeoutMs: QUERY_MS_MAX }) : [];
  const metas = new Map(newest.map(({ meta }) => [meta.topic, meta]));
  const marking = [...byHex].flatMap(([hex, read]) => {
    const meta = metas.get(hex);
    const storedMs = Number((meta?.serverNs ?? 0n) / 1_000_000n) - connection.clockOffsetMs;
    const unreadId = sequenceIdToReadTo(read, meta && { sequenceId: meta.sequenceId, storedMs });
    return unreadId === undefined ? [] : [handle.schedule_conversation_load(read.topic, unreadId)];
  });
  await Promise.all(marking);
  return next ?? undefined;
}
