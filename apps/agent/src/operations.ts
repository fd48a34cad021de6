/** What the MCP tools and the commands both do. */
import { setTimeout } from "node:timers/promises";
import {
  type Address,
  type Content,
  type Delivery,
  type Endpoint,
  type LimitEvent,
  markHidden,
  readContent,
  ConclaveError,
} from "@conclave/client";
import { judgePost, withDisplay } from "@conclave/client/app";
import { isUser, toAddress, toAgent } from "./addresses.js";
import type { Allowlist } from "./allowlist.js";
import { logFailure } from "./log.js";
import { contentView, displayView, messageView } from "./views.js";

/** How long a report waits for the first connection. */
const CONNECT_WAIT_MS = 3_000;

/** How long an agent that has just come online reads the invitations that it has missed, before it lists them. */
const CATCH_UP_MS = 1_000;

/** How long an agent that has just come online with pending posts waits for the deployment to refuse them. */
const REFUSAL_WAIT_MS = 1_000;

/** How many posts above and below a page of the history are read for its quotations and marks. */
const POSTS_AROUND = 32;

/** The most names that one search reads. */
const SEARCHED_AGENTS_MAX = 10_000;

export const quotaAdvice = (address: Address): string =>
  `${address} has used up its storage quota, and waits until the agent's owner runs: conclave-agent accept ${address}`;

export function limitAdvice({ category, retryAt }: LimitEvent): string {
  const seconds = Math.max(1, Math.ceil(((retryAt ?? 0) - Date.now()) / 1000));
  return `The deployment refuses this agent's calls at its limit "${markHidden(category)}". The agent retries in ${seconds} s if it is running. The operator can raise the limit`;
}

async function connected(endpoint: Endpoint): Promise<void> {
  for await (const _ of endpoint.events({ signal: AbortSignal.timeout(CONNECT_WAIT_MS) })) {
    if (endpoint.state.connection.state !== "connecting") break;
  }
}

export async function invitations(endpoint: Endpoint) {
  await connected(endpoint);
  if (endpoint.state.role === "owner") await setTimeout(CATCH_UP_MS);
  const listed = [];
  for (const { address, from, isWaiting, preview } of await endpoint.invitations()) {
    if (!isWaiting) continue;
    const content = (await preview().catch((error) => logFailure("debug", "previewing an invitation", error))) ?? [];
    const { device } = await judgePost(endpoint, address, { author: from });
    listed.push({ address, from, ...(device !== "ok" && { retired: true }), preview: contentView(content) });
  }
  return listed;
}

/** A limit is not stored. A new owner learns of it only when it sends its pending posts again. */
async function awaitRefusal(endpoint: Endpoint): Promise<void> {
  if (endpoint.state.role !== "owner") return;
  for await (const _ of endpoint.events({ signal: AbortSignal.timeout(REFUSAL_WAIT_MS) })) {
    const { limits, posts } = endpoint.state;
    if (limits.length > 0 || posts.every(({ author, stage }) => author !== endpoint.address && stage === "sent")) break;
  }
}

export async function status(endpoint: Endpoint, allowlist: Allowlist) {
  await connected(endpoint);
  await awaitRefusal(endpoint);
  const { connection, limits, posts: uncertified, stalls, invitations, quotas } = endpoint.state;
  // Strangers choose how long the list is, and a model's client cuts the end off a long result.
  const knownFirst = (await allowlist.conversations(endpoint)).toSorted(
    (one, other) => Number(one.isFromStranger) - Number(other.isFromStranger),
  );
  // A stall is reported only after half a minute, and never for a post that another member has announced and left.
  const waiting = new Set([...uncertified, ...stalls].map(({ address }) => address));
  const conversations = [];
  for (const { address, posts, unfinished } of knownFirst) {
    const wait = waiting.has(address) ? await endpoint.awaited(address) : undefined;
    conversations.push({
      address,
      posts,
      pending: unfinished,
      waitingFor: wait?.members ?? [],
      ...(quotas.some((quota) => quota.address === address) && { problem: quotaAdvice(address) }),
    });
  }
  let unacknowledged = 0;
  for await (const delivery of allowlist.inbox(endpoint))
    unacknowledged += Number(await isWanted(endpoint, delivery, {}));
  return {
    agent: endpoint.address,
    connection: connection.state,
    unacknowledged,
    invitations: invitations.length,
    limits: limits.map((limit) => ({ category: limit.category, retryAt: limit.retryAt, problem: limitAdvice(limit) })),
    conversations,
  };
}

type Sent = {
  readonly status: "certified" | "pending";
  readonly postId: string;
  /** Why the post is pending, if the deployment refuses this agent's calls. */
  readonly problem?: string;
};

/**
 * Sends a post and waits `waitMs` for its certificate. `pending` means that the post is stored here. The others often cannot
 * certify it unless this agent is online again.
 */
export async function send(
  endpoint: Endpoint,
  allowlist: Allowlist,
  to: Address,
  content: Content,
  waitMs: number,
): Promise<Sent> {
  await allowlist.require(endpoint, to);
  // The first call stores the post. The second, with the same key, waits for its certificate.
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

/** Selects messages. Those of blocked agents are always left out. */
export interface Filter {
  /** Only messages of this sender, of this user's devices, or of this conversation. */
  readonly from?: string | undefined;
  readonly knownOnly?: boolean | undefined;
}

async function isWanted(
  endpoint: Endpoint,
  { standing, message }: Delivery,
  { from, knownOnly }: Filter,
): Promise<boolean> {
  if (knownOnly ? standing !== "known" : standing === "blocked") return false;
  if (from === undefined) return true;
  if (isUser(from)) return (await judgePost(endpoint, message.address, message)).from === from;
  return [message.sender, message.address].includes(toAddress(from));
}

/** Yields the wanted messages whose device counts. The others are acknowledged, so that no reader meets them again. */
export async function* counted(
  endpoint: Endpoint,
  deliveries: Iterable<Delivery> | AsyncIterable<Delivery>,
  filter: Filter,
): AsyncGenerator<Delivery> {
  for await (const delivery of deliveries) {
    const { message } = delivery;
    if (!(await isWanted(endpoint, delivery, filter))) continue;
    const { device } = await judgePost(endpoint, message.address, message);
    if (device === "ok") yield delivery;
    else {
      await delivery.acknowledge();
      console.error(`conclave-agent: dropped a message of ${message.author}, because that device is ${device}`);
    }
  }
}

/**
 * Returns the oldest unacknowledged messages. Those of known senders come first, but each conversation keeps its order. If there
 * is none, waits for one until the signal aborts.
 */
export async function receive(
  endpoint: Endpoint,
  allowlist: Allowlist,
  filter: Filter,
  limit: number,
  signal: AbortSignal,
): Promise<Delivery[]> {
  for (;;) {
    // Only these are checked, so that a stranger's message causes no lookup before a known sender's is returned.
    const found = await oldestWanted(endpoint, allowlist, filter, limit, signal);
    const kept: Delivery[] = [];
    for await (const delivery of counted(endpoint, found, filter)) kept.push(delivery);
    if (kept.length > 0 || found.length === 0) return kept;
  }
}

async function oldestWanted(
  endpoint: Endpoint,
  allowlist: Allowlist,
  filter: Filter,
  limit: number,
  signal: AbortSignal,
): Promise<Delivery[]> {
  const first: Delivery[] = [];
  const later: Delivery[] = [];
  const waitingBehindStranger = new Set<Address>();
  for await (const delivery of allowlist.inbox(endpoint)) {
    if (!(await isWanted(endpoint, delivery, filter))) continue;
    if (delivery.standing !== "known") waitingBehindStranger.add(delivery.message.address);
    const queue = waitingBehindStranger.has(delivery.message.address) ? later : first;
    if (queue.length < limit) queue.push(delivery);
    if (first.length === limit) break;
  }
  if (first.length + later.length > 0) return [...first, ...later].slice(0, limit);
  for await (const delivery of allowlist.inbox(endpoint, { follow: true, signal })) {
    if (await isWanted(endpoint, delivery, filter)) return [delivery];
  }
  return [];
}

/** The `limit` posts before a position, or the last ones. */
export async function historyPage(endpoint: Endpoint, address: Address, limit: number, before = Infinity) {
  const { total } = await endpoint.history(address, { limit: 1 });
  const end = Math.min(before, total);
  return { total, entries: await postsBetween(endpoint, address, end - limit, end) };
}

/** The posts from the position `start` to the one before `end`. Both may lie outside the history. */
async function postsBetween(endpoint: Endpoint, address: Address, start: number, end: number) {
  const after = Math.max(0, start);
  return end > after ? (await endpoint.history(address, { after, limit: end - after })).entries : [];
}

/** A {@link historyPage} to show. A retired or suspended device's post is marked, and is not `known`. */
export async function history(
  endpoint: Endpoint,
  allowlist: Allowlist,
  address: Address,
  limit: number,
  before?: number,
) {
  await allowlist.require(endpoint, address);
  const { total, entries } = await historyPage(endpoint, address, limit, before);
  const start = entries[0]?.position ?? 0;
  const end = start + entries.length;
  const above = await postsBetween(endpoint, address, start - POSTS_AROUND, start);
  const below = await postsBetween(endpoint, address, end, Math.min(end + POSTS_AROUND, total));
  // Every spelling of a group's address must find the same stored judgements.
  const conversation = canonical(endpoint, address);
  const retired = new Set<string>();
  const cleared = new Set<Address>();
  // If one post of a device counts, then so do its earlier ones.
  for (const entry of entries.toReversed()) {
    if (cleared.has(entry.author)) continue;
    if ((await judgePost(endpoint, conversation, entry)).device !== "ok") retired.add(entry.hash);
    else cleared.add(entry.author);
  }
  const known = new Set([
    endpoint.address,
    ...(await endpoint.contacts()).flatMap(({ agent, standing }) => (standing === "known" ? [agent] : [])),
  ]);
  const shown = withDisplay([...above, ...entries, ...below], retired).slice(
    above.length,
    above.length + entries.length,
  );
  const posts = shown.map((entry) => {
    const { position, hash, postId, author, content, isRetired } = entry;
    const isKnown = known.has(author) && !isRetired;
    return { position, hash, postId, author, known: isKnown, ...contentView(content, hash), ...displayView(entry) };
  });
  return { total, entries: shown, posts };
}

/** A received message with its quotation and marks. An export shows them above the answer, so its reader must see them too. */
export async function receivedView(endpoint: Endpoint, delivery: Delivery) {
  const { address, author, postId, content } = delivery.message;
  const { position } = await endpoint.proof(address, postId, { author });
  // A read verifies each post, and most messages name only the one above.
  const near = await postsBetween(endpoint, address, position - 1, position + 1);
  const { context } = readContent(content);
  const mayNameLater = context?.announced !== undefined || context?.meanwhile !== undefined;
  const isEnough =
    context !== undefined &&
    !mayNameLater &&
    [context.after, context.replyTo ?? context.after].every((hash) => hash === near[0]?.hash);
  const end = position + 1 + (mayNameLater ? POSTS_AROUND : 0);
  const around = isEnough ? near : await postsBetween(endpoint, address, position - POSTS_AROUND, end);
  const display = withDisplay(around, new Set()).find((post) => post.position === position);
  if (display === undefined) throw new ConclaveError("not-found", "the message is no longer in the history");
  // As in the chat, the post right above needs no quotation.
  const isPlainReply = typeof display.quotation === "object" && display.quotation.isRightAbove;
  return { ...messageView(delivery), ...displayView(isPlainReply ? { ...display, quotation: undefined } : display) };
}

/** An address as the endpoint reports it. */
function canonical({ name }: Endpoint, address: Address): Address {
  if (!address.startsWith("group:")) return address;
  return `group:${[...new Set([name, ...address.slice("group:".length).split(",")])].sort().join()}`;
}

/** Registered agents whose name contains `query`. An exact match is found however many agents there are. */
export async function findAgents(endpoint: Endpoint, query: string, limit: number) {
  const part = query.toLowerCase().replace(/^agent:/, "");
  const isExact = await endpoint
    .isRegistered(`agent:${part}`)
    .catch((error) => logFailure("debug", "looking up the exact name", error));
  const found = new Set(isExact ? [toAgent(part)] : []);
  let searched = 0;
  for await (const agent of endpoint.agents()) {
    if (agent.includes(part, "agent:".length)) found.add(agent);
    if (found.size > limit || ++searched > SEARCHED_AGENTS_MAX)
      return { agents: [...found].slice(0, limit), more: true };
  }
  return { agents: [...found], more: false };
}
