// Tests when a `ShownPostLog` (the record of uncertified posts shown to the user) is written, and how tabs that share a
// store keep it consistent.

import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as settle } from "node:timers/promises";
import { ShownPostLogStore } from "./shown_post_log_store.ts";
import { attachInternals } from "../endpoint/internals.ts";

const BEN = "agent:ben";
const postOf = (postId, hash = postId) => ({ author: BEN, postId, hash, marks: [] });
const OFFER = postOf("offer");
const OTHER_OFFER = postOf("offer", "other");
const QUESTION = postOf("question");

/** Serialises a page of Ben's posts as the wasm module does, without signatures. */
function historyPage(posts, query) {
  const { start, limit } = JSON.parse(query);
  const records = posts.slice(start.position, start.position + limit).map(({ postId, hash }) => ({
    kind: "certified_record",
    actionCertifiedRecord: {
      recordCore: { action: { postIntentHash: hash, postIntent: { authorAgentId: "id", postId } } },
      actionCertificate: { signatures: [] },
    },
    durabilityCertificate: { votes: [] },
  }));
  const header = { end: [posts.length, 0], from: [start.position, 0], next: [start.position + records.length, 0] };
  const card = { payload: Buffer.from(JSON.stringify({ agentId: "id", agentName: "ben" })).toString("base64url") };
  return [header, { members: [card] }, ...records].map((line) => JSON.stringify(line)).join("\n");
}

/** The state that Ann's tabs share: one stored value, and a clock that the test advances. */
class Profile {
  entries;
  writes = 0;
  failures = [];
  timers = new Set();
  listed = new Set([BEN]);
  connection = {};
  beforeWrite = async () => undefined;

  async fireTimers() {
    for (const fire of this.timers) if (this.timers.delete(fire)) fire();
    await settle();
  }

  forget() {
    this.listed.clear();
    this.entries = undefined;
  }

  /**
   * Simulates a tab and returns its `show` function, which resolves with the changed rows. The tab's window contains
   * only the last certified post.
   */
  openTab() {
    const update = async (_, change) => {
      await this.beforeWrite();
      const before = JSON.stringify(this.entries);
      this.entries = change(this.entries);
      if (JSON.stringify(this.entries) !== before) this.writes += 1;
      return this.entries;
    };
    const startTimer = (fire) => {
      this.timers.add(fire);
      return () => this.timers.delete(fire);
    };
    let history = [];
    const operations = {
      conversationStatus: (address) => ({ exists: this.listed.has(address) }),
      history: (_, query) => historyPage(history, query),
    };
    const endpoint = {
      address: "agent:ann",
      state: { connection: this.connection },
      values: { update, get: async () => this.entries, delete: async () => (this.entries = undefined) },
    };
    attachInternals(endpoint, {
      startTimer,
      client: { call: async (operation, args) => operations[operation](...args) },
      log: { failureHandler: () => (error) => this.failures.push(error) },
    });
    const store = new ShownPostLogStore(endpoint, BEN, () => undefined);
    return async (certified, pending = []) => {
      history = certified.map((post, position) => ({ ...post, position }));
      const entries = history.slice(-1);
      const rows = [...entries.map((entry) => ({ ...entry, entry })), ...pending];
      const total = history.length;
      const window = { from: total - entries.length, end: Infinity };
      store.handleEvent({ kind: "missed" });
      await store.recordShown({ isVerified: true, rows, posts: [...entries, ...pending], total, window, setAside: [] });
      return store.current.changedRowKeys;
    };
  }
}

test("an announced post causes an immediate write, but certifying an earlier post does not", async () => {
  const profile = new Profile();
  const show = profile.openTab();
  const announced = { ...QUESTION, progress: { stage: "sent" } };
  await show([], [OFFER, announced]);
  await settle();
  await show([OFFER], [announced]);
  await settle();
  assert.deepEqual([profile.writes, profile.entries[0].posts.length], [1, 2]);
});

test("proposed posts cause one deferred write while uncertified, and another once certified", async () => {
  const profile = new Profile();
  const show = profile.openTab();
  await show([], [OFFER]);
  await show([], [OFFER, QUESTION]);
  assert.deepEqual([profile.writes, profile.timers.size], [0, 1]);
  await profile.fireTimers();
  await show([OFFER, QUESTION]);
  await profile.fireTimers();
  assert.deepEqual([profile.writes, profile.entries], [2, undefined]);
});

test("a post that is certified before the write timer fires causes no write", async () => {
  const profile = new Profile();
  const show = profile.openTab();
  await show([], [OFFER]);
  await show([OFFER]);
  assert.deepEqual([profile.writes, profile.timers.size], [0, 0]);
});

test("a tab detects that a post shown in another tab was replaced, even outside its loaded window", async () => {
  const profile = new Profile();
  await profile.openTab()([], [OFFER]);
  await profile.fireTimers();
  assert.deepEqual(await profile.openTab()([OTHER_OFFER, QUESTION]), [`${BEN} offer`]);
});

test("two tabs converge without a warning when one lags behind the other", async () => {
  const profile = new Profile();
  const ahead = profile.openTab();
  const behind = profile.openTab();
  await behind([], [OFFER]);
  await ahead([OFFER], [QUESTION]);
  await profile.fireTimers();
  assert.deepEqual(await behind([], [OFFER, QUESTION]), []);
  const showBoth = async () => [...(await ahead([OFFER], [QUESTION])), ...(await behind([OFFER], [QUESTION]))];
  await showBoth();
  await profile.fireTimers();
  assert.deepEqual([await showBoth(), profile.timers.size, profile.entries.length], [[], 0, 1]);
});

test("a failed write is logged and is not retried until the view next records its rows", async (t) => {
  const profile = new Profile();
  const show = profile.openTab();
  t.mock.method(profile, "beforeWrite", () => Promise.reject(new Error("no room")), { times: 1 });
  await show([], [OFFER]);
  await profile.fireTimers();
  assert.deepEqual([profile.failures.length, profile.timers.size], [1, 0]);
  await show([], [OFFER]);
  await profile.fireTimers();
  assert.equal(profile.writes, 1);
});

test("a tab with a read-only store schedules no write but still detects a replaced post", async () => {
  const profile = new Profile();
  profile.connection.reason = "read-only";
  const show = profile.openTab();
  await show([], [OFFER]);
  assert.deepEqual([await show([OTHER_OFFER]), profile.timers.size], [[`${BEN} offer`], 0]);
});

test("a pending write is skipped if the conversation has been forgotten", async () => {
  const profile = new Profile();
  await profile.openTab()([], [OFFER]);
  profile.forget();
  await profile.fireTimers();
  assert.equal(profile.writes, 0);
});

test("nothing is stored if another tab forgets the conversation during the write", async (t) => {
  const profile = new Profile();
  await profile.openTab()([], [OFFER]);
  t.mock.method(profile, "beforeWrite", () => profile.forget(), { times: 1 });
  await profile.fireTimers();
  assert.deepEqual([profile.entries, profile.failures], [undefined, []]);
});
