/** Signs a message, and stores it together with its entries in the outbox. It needs no network. Start at `writeMessage`. */
import type { Endpoint } from "../../endpoint/index.js";
import { partyOf } from "../../rules/addresses.js";
import { hashOf } from "../../rules/approvals/check.js";
import { canonicalBytes, canonicalJson } from "../../rules/content/canonical.js";
import { BODY_BYTES_MAX, type MessagePayload, parseMessage, type ThreadName } from "../../rules/content/message.js";
import { isoTime, type Party } from "../../rules/content/statement.js";
import { KEEP_MS, type NewEntry } from "../../rules/delivery/entry.js";
import { ConclaveError } from "../../rules/errors.js";
import { type Ancestry, ancestryAfterOwn, ancestryOf } from "../../rules/messages/graph.js";
import { messageContent, messageKey, payloadIn } from "../../rules/messages/message.js";
import { type Arrival, isIndirect, mayHide, type StoredMessage, withoutMessage } from "../../rules/messages/stored.js";
import type { Content } from "../../rules/types.js";
import { toBase64url } from "../../rules/util/base64url.js";
import { END_OF_TIME } from "../../rules/util/time.js";
import { isListed } from "../../rules/users/device_list.js";
import { Outbox } from "../delivery/outbox.js";
import { devicesOf } from "./members.js";
import { ThreadStore, type Transaction } from "./thread_store.js";

/** How many messages are read to find those that the author has not seen. */
const UNSEEN_MAX = 64;

/** What the author of a message wrote and saw. */
export interface Draft {
  readonly thread: ThreadName;
  readonly body: Content;
  /** The lowest and the highest index among the messages that she was shown. `last` is at least -1. */
  readonly seen: { readonly first: number; readonly last: number };
  /** Whether she was also shown plain posts. */
  readonly mixed: boolean;
  readonly replyTo: string | null;
}

interface Options {
  /** The message is the only reply that `serve` gives to `replyTo`, whose author pays for the posts. */
  readonly isAnswer?: boolean;
  /** As in `Outbox.add`. */
  readonly after?: number | undefined;
}

/** @throws {@link ConclaveError} `content-invalid` if the body is too large, and the errors of the store. */
export async function writeMessage(endpoint: Endpoint, draft: Draft, { isAnswer, after }: Options): Promise<void> {
  const outbox = endpoint.part(Outbox);
  const destinations = new Set(draft.thread.members.filter((member) => member !== endpoint.address));
  let attempt: Arrival | undefined;
  await endpoint.part(ThreadStore).change(draft.thread, async (commit) => {
    if (attempt && (await commit.find(attempt.hash))) return;
    const answered = isAnswer && draft.replyTo ? await commit.find(draft.replyTo) : undefined;
    // A message that was forgotten while the handler ran gets no reply, which could quote it.
    if (isAnswer && (answered === undefined || answered.isAnswered)) return;
    if (answered) commit.put([commit.thread, { ...answered, isAnswered: true }]);
    const had = await ancestry(endpoint, commit, draft.seen.last);
    const hasSkipped = answered !== undefined && (await hasIndirectBefore(endpoint, commit, answered));
    const mixed = draft.mixed || had.mixed || hasSkipped || mayHide(commit.thread, draft.seen.first);
    attempt = await sign(endpoint, draft, { ...had, mixed });
    await commit.add(attempt, false);
    const asker = answered && payloadIn(answered.content).by;
    if (asker !== undefined) for (const to of await strangersIn(endpoint, draft.thread, asker)) destinations.delete(to);
    // An open tab may be idle, and must still get the answer to its own message.
    const listed = answered && (await devicesOf(endpoint, draft.thread.members, isListed));
    if (answered && !listed?.includes(answered.agent)) destinations.add(answered.agent);
    for (const to of destinations)
      for (const [key, value] of await outbox.writesFor(entryFor(endpoint, to, attempt, asker), after))
        commit.writes.set(key, value);
  });
  for (const to of destinations) outbox.start(to);
}

/** The members that get no answer. A post would make them known, so an asker could let in those whom the option `accept` keeps out. */
async function strangersIn(endpoint: Endpoint, { members }: ThreadName, asker: Party): Promise<Party[]> {
  const others = members.filter((member) => member !== asker && member !== partyOf(endpoint));
  if (endpoint.admitsAll || others.length === 0) return [];
  const contacts = new Set((await endpoint.contacts()).map(({ agent }) => agent));
  const strangers: Party[] = [];
  for (const member of others)
    if (!(await devicesOf(endpoint, [member])).some((agent) => contacts.has(agent))) strangers.push(member);
  if (strangers.length > 0) endpoint.log.warn("reply not sent to strangers", { from: asker, to: strangers.join() });
  return strangers;
}

/**
 * A member's first device gets the message whenever it comes. The own user's later devices must ask for it. So must those that miss an
 * answer, or an asker could name users who never come, and make this agent wait for them.
 */
function entryFor(endpoint: Endpoint, to: Party, { hash, content }: Arrival, asker: Party | undefined): NewEntry {
  const entry = {
    to,
    key: messageKey(hash),
    payload: { kind: "message", content },
    payer: asker ?? endpoint.address,
  } as const;
  return to === partyOf(endpoint) || asker !== undefined
    ? { ...entry, audience: "current", until: endpoint.now() + KEEP_MS }
    : { ...entry, audience: "first", until: END_OF_TIME };
}

/** Whether an answer's `had` counts a message that no handler has got. Its author could have slipped in other terms that way. */
async function hasIndirectBefore(
  endpoint: Endpoint,
  { thread }: Transaction,
  { index }: StoredMessage,
): Promise<boolean> {
  if (thread.indirect === 0) return false;
  const later = await endpoint
    .part(ThreadStore)
    .range(thread.id, index + 1, Math.min(thread.next, index + 1 + UNSEEN_MAX));
  return thread.indirect > later.filter((one) => isIndirect(one, partyOf(endpoint))).length;
}

/** The author has what she was shown, and what this device has written since. */
async function ancestry(endpoint: Endpoint, commit: Transaction, seen: number): Promise<Ancestry> {
  const { id, graph, lastReceived } = commit.thread;
  if (lastReceived - seen > UNSEEN_MAX) return ancestryAfterOwn(graph);
  const later = await endpoint.part(ThreadStore).range(id, seen + 1, lastReceived + 1);
  const unseen = later.filter(({ origin }) => origin.kind !== "own");
  const named: string[] = [];
  for (const parent of unseen.flatMap(({ content }) => payloadIn(content).parents))
    if (typeof (await commit.indexOf(parent)) === "number") named.push(parent);
  const hashes = unseen.map(({ hash }) => hash);
  return ancestryOf(graph, hashes, named);
}

async function sign(endpoint: Endpoint, { thread, body, replyTo }: Draft, had: Ancestry): Promise<Arrival> {
  const payload: MessagePayload = {
    kind: "message",
    version: 1,
    by: partyOf(endpoint),
    at: isoTime(endpoint.now()),
    salt: toBase64url(crypto.getRandomValues(new Uint8Array(16))),
    thread,
    body: await hashOf(body),
    ...had,
    replyTo,
  };
  const [card, jws] = await endpoint.signatures.signStatement(canonicalJson(payload));
  const content = messageContent(body, { card: JSON.parse(card), payload, jws });
  if (parseMessage(content) === undefined) {
    const size = `the message has ${canonicalBytes(body).length} bytes, and may have ${BODY_BYTES_MAX}`;
    throw new ConclaveError("content-invalid", `${size}. It may also be nested too deeply`);
  }
  return { hash: await hashOf(payload), content, agent: endpoint.address, origin: { kind: "own" }, isRetired: false };
}

/**
 * Deletes an own message, unless a later one names it or another device has it. Resolves with whether it did. If a post is made at
 * this very moment, its receiver will name the message, and repair brings it back.
 *
 * @param isRefused The own user's devices then do not count. They get every message at once, so none could be discarded.
 */
export async function discardMessage(
  endpoint: Endpoint,
  name: ThreadName,
  message: StoredMessage,
  isRefused: boolean,
): Promise<boolean> {
  const key = messageKey(message.hash);
  const holders = name.members.filter((member) => !isRefused || member !== partyOf(endpoint));
  for (const device of await devicesOf(endpoint, holders))
    if ((await endpoint.findSent(device, key)) !== undefined) return false;
  const isDeleted = await endpoint.part(ThreadStore).change(name, async (commit) => {
    if (!commit.thread.graph.heads.includes(message.hash)) return (await commit.find(message.hash)) === undefined;
    commit.delete(withoutMessage(commit.thread, message), message);
    return true;
  });
  if (isDeleted) for (const to of name.members) await endpoint.part(Outbox).remove(to, "message", key);
  return isDeleted;
}
