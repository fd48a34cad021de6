/** The operations shared by the MCP tools and the commands. */
import { setTimeout } from "node:timers/promises";
import {
  type Address,
  type Content,
  type Delivery,
  type Endpoint,
  type LimitEvent,
  markHidden,
  ConclaveError,
} from "@conclave/client";
import { checkAuthor, type DeviceCheck, type PostDisplay, readMarks, withDisplay } from "@conclave/client/app";
import { isUser, toAddress, toAgentAddress } from "./addresses.js";
import type { Allowlist } from "./allowlist.js";
import { logFailure } from "./log.js";
import { contentView, annotationsView, messageView } from "./json_views.js";
import type { Preview } from "./preview_log.js";

/** How long `status` and `invitations` wait for the initial connection. */
const CONNECT_WAIT_MS = 3_000;

/** How long an agent that has just come online waits for missed invitations to arrive before listing them. */
const CATCH_UP_MS = 1_000;

/** How long an agent that has just come online with pending posts waits to see whether the deployment rejects them. */
const REJECTION_WAIT_MS = 1_000;

/**
 * How many extra posts are read on each side of a history page, to find the posts that its replies quote and to compute
 * its marks (notes and warnings on posts).
 */
const POSTS_AROUND = 32;

/** How often a message whose author could not be checked is retried. The client limits the actual lookups. */
const RECHECK_MS = 1_000;

/** The maximum number of registered names that one search scans. */
const SEARCHED_AGENTS_MAX = 10_000;

export const quotaAdvice = (address: Address): string =>
  `${address} has used up its storage quota and is paused until the agent's owner runs: conclave-agent accept ${address}`;

export function limitAdvice({ category, retryAt }: LimitEvent): string {
  const seconds = Math.max(1, Math.ceil(((retryAt ?? 0) - Date.now()) / 1000));
  return `The deployment is rejecting this agent's calls because of the limit "${markHidden(category)}". The agent will retry in ${seconds} s if it is still running. The operator can raise the limit`;
}

async function waitForConnection(endpoint: Endpoint): Promise<void> {
  for await (const _ of endpoint.events({ signal: AbortSignal.timeout(CONNECT_WAIT_MS) })) {
    if (endpoint.state.connection.state !== "connecting") break;
  }
}

/** Lists the pending invitations, and passes each preview to `onPreview` before it can be printed. */
export async function listInvitations(
  endpoint: Endpoint,
  onPreview: (address: Address, preview: Preview) => Promise<void>,
) {
  await waitForConnection(endpoint);
  if (endpoint.state.role === "owner") await setTimeout(CATCH_UP_MS);
  const listed = [];
  for (const { address, from, isWaiting, preview } of await endpoint.invitations()) {
    if (!isWaiting) continue;
    const content = (await preview().catch((error) => logFailure("debug", "previewing an invitation", error))) ?? [];
    if (content.length > 0) await onPreview(address, { author: from, content });
    const { device } = await checkAuthor(endpoint, address, { author: from });
    listed.push({ address, from, ...(device !== "ok" && { retired: true }), preview: contentView(content) });
  }
  return listed;
}

/**
 * Waits briefly to see whether a deployment limit rejects this agent's pending posts. Limits are not persisted, so a
 * new store owner only learns of one when it resends those posts.
 */
async function waitForLimitRejection(endpoint: Endpoint): Promise<void> {
  if (endpoint.state.role !== "owner") return;
  for await (const _ of endpoint.events({ signal: AbortSignal.timeout(REJECTION_WAIT_MS) })) {
    const { limits, posts } = endpoint.state;
    if (limits.length > 0 || posts.every(({ author, stage }) => author !== endpoint.address && stage === "sent")) break;
  }
}

export async function readStatus(endpoint: Endpoint, allowlist: Allowlist) {
  await waitForConnection(endpoint);
  await waitForLimitRejection(endpoint);
  const { connection, limits, posts: uncertified, stalls, invitations, quotas } = endpoint.state;
  // List strangers' conversations last, because strangers can make the list arbitrarily long and MCP hosts truncate
  // long results.
  const knownFirst = (await allowlist.allowedConversations(endpoint)).toSorted(
    (one, other) => Number(one.isFromStranger) - Number(other.isFromStranger),
  );
  // Also count conversations with uncertified posts, because a stall is reported only after 30 seconds, and never for a
  // post that another member announced before leaving.
  const waiting = new Set([...uncertified, ...stalls].map(({ address }) => address));
  const conversations = [];
  for (const { address, posts, unfinished } of knownFirst) {
    const wait = waiting.has(address) ? await endpoint.waitingFor(address) : undefined;
    conversations.push({
      address,
      posts,
      pending: unfinished,
      waitingFor: wait?.members ?? [],
      ...(quotas.some((quota) => quota.address === address) && { problem: quotaAdvice(address) }),
    });
  }
  let unacknowledged = 0;
  for await (const delivery of allowlist.filteredInbox(endpoint))
    unacknowledged += Number(await matchesFilter(delivery, {}));
  return {
    agent: endpoint.address,
    connection: connection.state,
    unacknowledged,
    invitations: invitations.length,
    limits: limits.map((limit) => ({ category: limit.category, retryAt: limit.retryAt, problem: limitAdvice(limit) })),
    conversations,
  };
}

type SendResult = {
  readonly status: "certified" | "pending";
  readonly postId: string;
  /** Why the post is pending. Set only if the deployment is rejecting this agent's calls because of a limit. */
  readonly problem?: string;
};

/**
 * Sends a post and waits up to `waitMs` for it to be certified. The status `pending` means that the post is stored
 * locally but not yet certified. The other members often cannot certify it until this agent is online again.
 */
export async function send(
  endpoint: Endpoint,
  allowlist: Allowlist,
  to: Address,
  content: Content,
  waitMs: number,
): Promise<SendResult> {
  await allowlist.requireAllowed(endpoint, to);
  // The first `sendOnce` call stores the post. The second uses the same idempotency key, so it only waits for
  // certification.
  const key = crypto.randomUUID();
  const signal = AbortSignal.timeout(Math.ceil(waitMs));
  const { postId } = await endpoint.sendOnce(to, key, content, { until: "stored" });
  try {
    await endpoint.sendOnce(to, key, content, { signal });
    return { status: "certified", postId };
  } catch (error) {
    if (error !== signal.reason && !(error instanceof ConclaveError && error.code === "delivery-pending")) throw error;
    const [limit] = endpoint.state.limits;
    return { status: "pending", postId, ...(limit && { problem: limitAdvice(limit) }) };
  }
}

/** A filter for incoming messages. Messages from blocked agents are always excluded. */
export interface MessageFilter {
  /** Restricts the messages to one sender, one user's devices or one conversation. */
  readonly from?: string | undefined;
  readonly knownOnly?: boolean | undefined;
}

async function matchesFilter(delivery: Delivery, { from, knownOnly }: MessageFilter): Promise<boolean> {
  const { contactStatus, message } = delivery;
  if (knownOnly ? contactStatus !== "known" : contactStatus === "blocked") return false;
  if (from === undefined) return true;
  if (isUser(from)) return (await delivery.checkAuthor()).from === from;
  return [message.sender, message.address].includes(toAddress(from));
}

/**
 * Checks a message's author, waiting for as long as the Registry is unreachable. Returns `undefined` if the signal
 * aborts first.
 */
async function confirmAuthor(delivery: Delivery, signal: AbortSignal): Promise<DeviceCheck | undefined> {
  for (let attempt = 1; ; attempt += 1) {
    const { device, isUnconfirmed } = await delivery.checkAuthor();
    if (!isUnconfirmed) return device;
    if (attempt === 1)
      console.error(
        `conclave-agent: messages from ${delivery.message.author} are held back until the Registry responds`,
      );
    // Expected: the signal has aborted.
    await setTimeout(RECHECK_MS, undefined, { signal }).catch(() => undefined);
    if (signal.aborted) return undefined;
  }
}

/**
 * Yields the deliveries that match `filter`, except those from retired or suspended senders, which are acknowledged and
 * dropped so that no reader sees them again. Ends if the signal aborts while the Registry is unreachable.
 */
export async function* filterDeliveries(
  deliveries: Iterable<Delivery> | AsyncIterable<Delivery>,
  filter: MessageFilter,
  signal: AbortSignal,
): AsyncGenerator<Delivery> {
  for await (const delivery of deliveries) {
    const { message } = delivery;
    if (!(await matchesFilter(delivery, filter))) continue;
    const device = await confirmAuthor(delivery, signal);
    if (device === undefined) return;
    if (device === "ok") yield delivery;
    else {
      await delivery.acknowledge();
      console.error(`conclave-agent: dropped a message from ${message.author} because that sender is ${device}`);
    }
  }
}

/**
 * Returns up to `limit` of the oldest unacknowledged messages. Known senders come first, but the order within each
 * conversation is preserved. If there are no messages, waits for one until the signal aborts.
 */
export async function receive(
  endpoint: Endpoint,
  allowlist: Allowlist,
  filter: MessageFilter,
  limit: number,
  signal: AbortSignal,
): Promise<Delivery[]> {
  for (;;) {
    // Check the devices of the selected messages only, so that a Registry lookup for a stranger never delays a known
    // sender's message.
    const found = await readOldestMatching(endpoint, allowlist, filter, limit, signal);
    const kept: Delivery[] = [];
    for await (const delivery of filterDeliveries(found, filter, signal)) kept.push(delivery);
    // If none was kept, all were dropped and more may be waiting, unless the first could not be checked.
    const [oldest] = found;
    if (kept.length > 0 || oldest === undefined || (await isStillPending(endpoint, oldest))) return kept;
  }
}

async function isStillPending(endpoint: Endpoint, { id, sequence }: Delivery): Promise<boolean> {
  return (await endpoint.inbox({ from: sequence }).next()).value?.id === id;
}

async function readOldestMatching(
  endpoint: Endpoint,
  allowlist: Allowlist,
  filter: MessageFilter,
  limit: number,
  signal: AbortSignal,
): Promise<Delivery[]> {
  const first: Delivery[] = [];
  const later: Delivery[] = [];
  const waitingBehindStranger = new Set<Address>();
  for await (const delivery of allowlist.filteredInbox(endpoint)) {
    if (!(await matchesFilter(delivery, filter))) continue;
    if (delivery.contactStatus !== "known") waitingBehindStranger.add(delivery.message.address);
    const queue = waitingBehindStranger.has(delivery.message.address) ? later : first;
    if (queue.length < limit) queue.push(delivery);
    if (first.length === limit) break;
  }
  if (first.length + later.length > 0) return [...first, ...later].slice(0, limit);
  for await (const delivery of allowlist.filteredInbox(endpoint, { follow: true, signal })) {
    if (await matchesFilter(delivery, filter)) return [delivery];
  }
  return [];
}

/**
 * Returns up to `limit` posts before the position `before` (by default, the latest posts), along with the total number
 * of posts.
 */
export async function readHistoryPage(endpoint: Endpoint, address: Address, limit: number, before = Infinity) {
  const { total } = await endpoint.history(address, { limit: 1 });
  const end = Math.min(before, total);
  return { total, entries: await readPostRange(endpoint, address, end - limit, end) };
}

/** Returns the posts from position `start` (inclusive) to `end` (exclusive). Either bound may be out of range. */
async function readPostRange(endpoint: Endpoint, address: Address, start: number, end: number) {
  const after = Math.max(0, start);
  return end > after ? (await endpoint.history(address, { after, limit: end - after })).entries : [];
}

/**
 * Returns a {@link readHistoryPage} prepared for display. Posts from retired or suspended devices are flagged, and
 * never count as `known`.
 */
export async function readHistoryView(
  endpoint: Endpoint,
  allowlist: Allowlist,
  address: Address,
  limit: number,
  before?: number,
) {
  await allowlist.requireAllowed(endpoint, address);
  const { total, entries } = await readHistoryPage(endpoint, address, limit, before);
  const start = entries[0]?.position ?? 0;
  const end = start + entries.length;
  const above = await readPostRange(endpoint, address, start - POSTS_AROUND, start);
  const below = await readPostRange(endpoint, address, end, Math.min(end + POSTS_AROUND, total));
  // Normalise the address, so that every spelling of a group address finds the same stored `checkAuthor` results.
  const conversation = normalizeAddress(endpoint, address);
  const retired = new Set<string>();
  const cleared = new Set<Address>();
  // Go from newest to oldest: once one of a device's posts is judged `ok`, its earlier posts need no check.
  for (const entry of entries.toReversed()) {
    if (cleared.has(entry.author)) continue;
    if ((await checkAuthor(endpoint, conversation, entry)).device !== "ok") retired.add(entry.hash);
    else cleared.add(entry.author);
  }
  const known = new Set([
    endpoint.address,
    ...(await endpoint.contacts()).flatMap(({ agent, contactStatus }) => (contactStatus === "known" ? [agent] : [])),
  ]);
  const shown = withDisplay([...above, ...entries, ...below], retired).slice(
    above.length,
    above.length + entries.length,
  );
  const posts = shown.map((entry) => {
    const { position, hash, postId, author, content, isRetired } = entry;
    const isKnown = known.has(author) && !isRetired;
    return { position, hash, postId, author, known: isKnown, ...contentView(content, hash), ...annotationsView(entry) };
  });
  return { total, entries: shown, posts };
}

/**
 * Returns the JSON view of a received message, including the post that it quotes and its marks (notes and warnings). An
 * export shows these above any reply, so whoever reads the message must see them too.
 */
export async function readAnnotatedMessageView(endpoint: Endpoint, allowlist: Allowlist, delivery: Delivery) {
  return annotatedMessageView(endpoint, allowlist, { ...delivery, ...(await readMarks(endpoint, delivery.message)) });
}

/** Returns the JSON view of a message whose marks have been read. Only an allowed agent's post is quoted. */
export async function annotatedMessageView(
  endpoint: Endpoint,
  allowlist: Allowlist,
  received: Pick<Delivery, "id" | "contactStatus" | "message"> & Pick<PostDisplay, "marks" | "quotation">,
) {
  const { marks, quotation } = received;
  const isHidden = typeof quotation === "object" && !(await allowlist.allows(endpoint, quotation.author));
  return { ...messageView(received), ...annotationsView({ marks, quotation: isHidden ? "not-shown" : quotation }) };
}

/**
 * Normalises an address to the form that the endpoint reports, in which a group lists its members sorted and includes
 * this agent.
 */
export function normalizeAddress({ name }: Endpoint, address: Address): Address {
  if (!address.startsWith("group:")) return address;
  return `group:${[...new Set([name, ...address.slice("group:".length).split(",")])].sort().join()}`;
}

/**
 * Returns up to `limit` registered agents whose name contains `query`. An exact match is looked up separately, so it
 * can be found even if there are too many agents to scan.
 */
export async function findAgents(endpoint: Endpoint, query: string, limit: number) {
  const part = query.toLowerCase().replace(/^agent:/, "");
  const isExact = await endpoint
    .isRegistered(`agent:${part}`)
    .catch((error) => logFailure("debug", "looking up the exact name", error));
  const found = new Set(isExact ? [toAgentAddress(part)] : []);
  let searched = 0;
  for await (const agent of endpoint.agents()) {
    if (agent.includes(part, "agent:".length)) found.add(agent);
    if (found.size > limit || ++searched > SEARCHED_AGENTS_MAX)
      return { agents: [...found].slice(0, limit), more: true };
  }
  return { agents: [...found], more: false };
}
