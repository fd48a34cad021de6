// Tests which conversations the list reads, and how much work a stranger's announced posts cause for it and a view.

import assert from "node:assert/strict";
import { test } from "node:test";
import { countSteps } from "../../../tests/support/steps.mjs";
import { attachInternals } from "../endpoint/internals.ts";

const { SummaryCache } = await import("./summary_cache.ts");
const { ConversationLoader } = await import("./loader.ts");

const BEN = "agent:ben";

/** Returns Ann's services after Ben has announced `count` posts of the given length. */
function announced(count, length, clock = { monotonic: () => 0 }) {
  const posts = Array.from({ length: count }, (_, at) => ({
    ...{ address: BEN, author: BEN, hash: `pit_${at}`, postId: `${at}`, stage: "sent" },
    content: [{ type: "text", text: `\u05d0\u05d1\u200f${"1 ".repeat(length / 2)}` }],
  }));
  const source = {
    catalogSnapshot: async () => ({
      posts: new Map(),
      invitations: new Map(),
      fromStrangers: new Set([BEN]),
      blocked: [],
      groups: new Map(),
    }),
    canShow: async () => true,
    historyTail: async () => ({ entries: [], total: 0 }),
    getReadState: async () => ({ deliveries: [], seen: new Set() }),
    checkAuthors: async () => new Map(),
  };
  const endpoint = {
    address: "agent:ann",
    state: { posts, previews: [] },
    values: { list: async () => [] },
    receivedAt: async (_, hashes) => hashes.map(() => 1),
    now: () => 2,
  };
  attachInternals(endpoint, { clock, log: { failureHandler: () => assert.ifError } });
  const memberCache = {
    findNewerDevices: async () => new Map(),
    hasBlockedMember: async () => false,
    membersOf: async () => [{ agent: BEN, device: "ok" }],
  };
  return { endpoint, memberCache, sources: { current: () => source } };
}

test("a conversation summary does the same text processing for 40 long posts as for one short post", async () => {
  async function stepsOfLine(count, length) {
    let line;
    const read = async () =>
      ([line] = await new SummaryCache(announced(count, length)).read("strangers", 1, () => undefined));
    const steps = await countSteps(
      read,
      /content\/(?:bidi|direction_controls|spoofed_text|hidden_text|strip_invisible_characters)/,
    );
    assert.deepEqual([line.last.hash, steps > 0], [`pit_${count - 1}`, true]);
    return steps;
  }
  assert.equal(await stepsOfLine(40, 30_000), await stepsOfLine(1, 300));
});

test("ConversationLoader yields to the event loop between slow posts", async (t) => {
  globalThis.scheduler = { yield: t.mock.fn(async () => undefined) };
  t.after(() => delete globalThis.scheduler);
  let now = 0;
  const services = announced(5, 300, { monotonic: () => (now += 20) });
  const { rows } = await new ConversationLoader(services, BEN, 50).read(services.sources.current(), "newest");
  assert.deepEqual([rows.length, scheduler.yield.mock.callCount()], [5, 5]);
});

const hashOf = (number) => `pit_${String(number).padStart(43, "0")}`;
const context = (fields) => ({ type: "data", value: { conclave: "context", at: 1, after: null, ...fields } });

test("ConversationLoader yields to the event loop between quotations of posts outside the window", async (t) => {
  let turn = 0;
  globalThis.scheduler = { yield: async () => void (turn += 1) };
  t.after(() => delete globalThis.scheduler);
  let now = 0;
  const services = announced(0, 0, { monotonic: () => (now += 20) });
  const lastReadIn = [];
  const watched = (position) => ({
    type: "text",
    get text() {
      lastReadIn[position] = turn;
      return "slow";
    },
  });
  const stored = Array.from({ length: 10 }, (_, position) => ({
    ...{ author: BEN, hash: hashOf(position), postId: `${position}`, position },
    content: [position < 5 ? watched(position) : context({ replyTo: hashOf(position - 5) })],
  }));
  const history = async (_, after, limit) => ({ entries: stored.slice(after, after + limit), total: stored.length });
  const source = { ...services.sources.current(), history, historyTail: history };
  const { rows } = await new ConversationLoader(services, BEN, 5, 8).read(source, "newest");
  assert.deepEqual([rows[0].quotation.text, new Set(lastReadIn).size], ["slow", 5]);
});

test("the cost of a conversation summary does not grow with the size of a stranger's post contexts", async () => {
  async function stepsOfLine(count) {
    const services = announced(40, 0);
    const hashes = Array.from({ length: count }, (_, at) => hashOf(at));
    for (const post of services.endpoint.state.posts) post.content = [context({ announced: hashes })];
    return countSteps(() => new SummaryCache(services).read("strangers", 1, () => undefined), /content\/read/);
  }
  assert.equal(await stepsOfLine(600), await stepsOfLine(65));
});

test("a conversation that changed before it was listed is read before sorting, and the others are not", async () => {
  const CAROL = "agent:carol";
  const services = announced(1, 2);
  const source = services.sources.current();
  // The catalog's count of Carol's posts is out of date, and no post is uncertified when the list is first read.
  const posts = new Map([
    [CAROL, 0],
    [BEN, 0],
  ]);
  source.catalogSnapshot = async () => ({
    posts,
    invitations: new Map(),
    fromStrangers: new Set(),
    blocked: [],
    groups: new Map(),
  });
  services.sources.waitForVerified = async () => source;
  services.endpoint.state.posts = [];
  const read = [];
  source.canShow = async (address) => {
    read.push(address);
    return true;
  };
  const cache = new SummaryCache(services);
  cache.invalidate((address) => address === CAROL, { kind: "view", address: CAROL, stored: "record", position: 0 });
  await cache.read("known", 0, () => undefined);
  assert.deepEqual(read, [CAROL]);
});
