/**
 * A Durable Object sleeps until a webhook wakes it, so a lost webhook would leave a message unread. A periodic *sweep* over all its topics
 * makes up for that. This does one page of it: it renews the push subscriptions of some topics, asks for the newest envelope of each, and
 * queues the conversations with unread envelopes for loading.
 */
import type { Handle } from "../conclave_web_client.js";
import { unreadUpTo } from "../rules/object/sweep.js";
import { fromBase64url } from "../rules/util/base64url.js";
import { hexOf } from "../rules/util/hex.js";
import { callOnce } from "../backend/calls.js";
import { topicToWire } from "../backend/envelopes.js";
import { QUERY_NEWEST } from "../backend/rpcs.js";
import type { Connection } from "../backend/transport/connection.js";
import type { PushReconciler } from "./push/reconciler.js";

/** The deployment adds 2,000 subscriptions a minute, and a call for push waits at most half a minute. */
const TOPICS = 500;

const QUERY_MS_MAX = 30_000;

interface Parts {
  readonly handle: Handle;
  readonly push: PushReconciler;
  readonly connection: Connection;
}

/** Sweeps the topics after one. Returns the last of them, or `undefined` if no more follow. */
export async function sweep({ handle, push, connection }: Parts, after: string): Promise<string | undefined> {
  // The subscriptions come first, so each envelope is either found here or causes a webhook.
  const { topics, next } = await push.renew(after, () => handle.sweep_page(after, TOPICS));
  const byHex = new Map(topics.map((read) => [hexOf(fromBase64url(read.topic)), read]));
  const request = { topics: [...byHex.keys()].map(topicToWire), includeFullEnvelope: false };
  const newest = byHex.size > 0 ? await callOnce(connection, QUERY_NEWEST, request, { timeoutMs: QUERY_MS_MAX }) : [];
  const metas = new Map(newest.map(({ meta }) => [meta.topic, meta]));
  const marking = [...byHex].flatMap(([hex, read]) => {
    const meta = metas.get(hex);
    const storedMs = Number((meta?.serverNs ?? 0n) / 1_000_000n) - connection.clockOffsetMs;
    const unreadId = unreadUpTo(read, meta && { sequenceId: meta.sequenceId, storedMs });
    return unreadId === undefined ? [] : [handle.mark_due(read.topic, unreadId)];
  });
  await Promise.all(marking);
  return next ?? undefined;
}
