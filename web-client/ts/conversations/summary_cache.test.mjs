// Tests which conversations the list reads, and how much work a stranger's announced posts cause for it.

import assert from "node:assert/strict";
import { test } from "node:test";
import { countSteps } from "../../../tests/support/steps.mjs";

const { SummaryCache } = await import("./summary_cache.ts");
const { ConversationLoader } = await import("./loader.ts");
const { conversationValueKey } = await import("../rules/conversation_key.ts");
const { SORT_POSITION_PREFIX } = await import("../rules/conversation_keys.ts");

const BEN = "agent:ben";
const CEM = "agent:cem";
const hashOf = (number) => `pit_${String(number).padStart(43, "0")}`;

/** Returns 40 posts that Ben has announced. */
const announced = (content) =>
  Array.from({ length: 40 }, (_, at) => ({
    ...{ kind: "post", address: BEN, author: BEN, hash: hashOf(at), postId: `${at}`, stage: "sent", storedBy: [] },
    content: JSON.stringify(content),
  }));

/** Returns the summaries of Ann's store. `read` lists the conversations that have been read. */
function summariesOf({ posts = [], conversations = [], positions = [] }) {
  const stored = positions.map(([address, position]) => [
    conversationValueKey(SORT_POSITION_PREFIX, address),
    position,
  ]);
  const store = {
    address: "agent:ann",
    state: { posts, previews: [] },
    call: async (operation) => (operation === "conversations" ? conversations : []),
    unverified: {
      call: async (operation) => (operation === "history" ? '{"end":[0],"from":[0],"next":[0]}\n{"members":[]}' : []),
    },
    values: {
      list: async (prefix) => stored.filter(([key]) => key.startsWith(prefix)),
      get: async () => undefined,
      put: async () => undefined,
    },
    listen: () => undefined,
    log: { failureHandler: () => assert.ifError },
    now: () => 2,
  };
  const read = [];
  const members = {
    checkAuthors: async () => new Map(),
    findNewerDevices: async () => [],
    hasBlockedMember: async () => false,
    async membersOf(agent) {
      read.push(agent);
      return [{ agent, device: "ok" }];
    },
  };
  const loader = new ConversationLoader(
    store,
    members,
    { outbox: { load: () => undefined, addresses: () => [], postsIn: () => [] } },
    () => undefined,
  );
  const cache = new SummaryCache({ store, members, loader, directory: { belongsToErasedUser: () => false } });
  const list = async (limit, onFirstBatch = () => undefined) =>
    (await cache.read({ kind: "known", limit }, onFirstBatch)).conversations;
  return { cache, loader, list, read };
}

/** Returns a store whose conversations have one post each and a stored sort position, newest first. */
const placed = (addresses) => ({
  conversations: addresses.map((address) => ({ address, posts: 1 })),
  positions: addresses.map((address, at) => [address, { posts: 1, hash: "last", time: 1_000 - at }]),
});

test("the store owner does no text processing for a summary, however long its posts are", async () => {
  const { list } = summariesOf({
    posts: announced([{ type: "text", text: `\u05d0\u05d1\u200f${"1 ".repeat(15_000)}` }]),
  });
  let summary;
  const steps = await countSteps(
    async () => ([summary] = await list(1)),
    /content\/(?:bidi|direction_controls|spoofed_text|hidden_text|strip_invisible_characters)/,
  );
  assert.deepEqual([summary.last.hash, steps], [hashOf(39), 0]);
});

test("the cost of a summary does not grow with the size of a stranger's post contexts", async () => {
  function stepsOfSummary(length) {
    const value = { conclave: "context", at: 1, after: null, announced: Array.from({ length }, (_, at) => hashOf(at)) };
    const { list } = summariesOf({ posts: announced([{ type: "data", value }]) });
    return countSteps(() => list(1), /content\/read/);
  }
  const large = await stepsOfSummary(600);
  assert.deepEqual([large, large > 0], [await stepsOfSummary(65), true]);
});

test("conversations beyond the limit are sorted without being read", async () => {
  const { list, read } = summariesOf(placed([CEM, BEN]));
  assert.deepEqual([(await list(1)).map(({ address }) => address), read], [[CEM], [CEM]]);
});

test("a conversation that changed before it was listed is read before sorting, and the others are not", async () => {
  const { loader, list, read } = summariesOf(placed([BEN, CEM]));
  await loader.catalog.get();
  loader.catalog.apply({ address: CEM, stored: "record", position: 1 });
  await list(0);
  assert.deepEqual(read, [CEM]);
});

test("a summary is reused until its conversation changes", async () => {
  const { cache, list, read } = summariesOf(placed([BEN, CEM]));
  await list(2);
  cache.invalidate((address) => address === CEM);
  await list(2);
  assert.deepEqual(read, [BEN, CEM, CEM]);
});

test("a long list reports its first 25 conversations before it has read the rest", async () => {
  const { list, read } = summariesOf(placed(Array.from({ length: 40 }, (_, at) => `agent:user-${at}`)));
  const batches = [];
  await list(40, ({ conversations }) => batches.push([conversations.length, read.length < 40]));
  assert.deepEqual(batches, [[25, true]]);
});
