// Measures the record that a witness hands to `onRecord` after a new post, in a short conversation and in a long one.

import assert from "node:assert/strict";
import { waitUntilQuiet } from "../../support/counting/quiet.mjs";
import { POST_TEXT } from "../../support/long_history.mjs";
import { verifyMs } from "../node/baseline.mjs";
import { isQuick } from "../support/figures.mjs";
import { App } from "./app.mjs";
import { FLAT, LINEAR, reportPair, TURNS } from "./rows.mjs";

const POSTS = isQuick ? 10 : 40;
/** Both members sign each post, and both vote for it. */
const SIGNATURES_PER_POST = 4;
const NEVER = 9e15;

/** A user's conversation with the witness. It overrides the wait between records, which grows with their length. */
class WitnessedConversation {
  posts = 0;

  constructor(app, device) {
    this.objects = app.objects;
    this.device = device;
  }

  /** Sends `count` posts that get no record. */
  async post(count) {
    await this.#setEarliestRecord(NEVER);
    for (let sent = 0; sent < count; sent += 1) await this.#send();
  }

  /** Sends a post, and checks its record. */
  async postAndRecord() {
    if (this.posts > 0) await this.#setEarliestRecord(0);
    const [record] = await Promise.all([this.objects.call("witness", "nextRecord", this.posts + 1), this.#send()]);
    assert.deepEqual(record, { address: this.device.address, hasWarnings: false, posts: this.posts, isReliable: true });
  }

  async #send() {
    await this.device.send("agent:witness", POST_TEXT);
    this.posts += 1;
  }

  #setEarliestRecord(time) {
    const state = `json_set(state, '$.notBefore', ${time})`;
    const statement = `UPDATE "conclave.jobs" SET state = ${state} WHERE name = '${this.device.address}'`;
    return this.objects.call("witness", "runSql", statement);
  }
}

/** Returns a conversation of `posts` posts that all have a record, and the peak memory during its last record. */
async function prepare(app, posts) {
  const conversation = new WitnessedConversation(app, await app.device(`user-${posts}`));
  await conversation.postAndRecord();
  await conversation.post(posts - 2);
  await waitUntilQuiet();
  return { conversation, peakMiB: await app.peakMiB(() => conversation.postAndRecord()) };
}

/** Returns the CPU time of a post with its record, and of a post plus one verification of every signature so far. */
async function measureRecord(app, conversation) {
  const postMs = await app.cpuMs(() => conversation.post(1));
  const recordedMs = await app.cpuMs(() => conversation.postAndRecord());
  return [postMs + conversation.posts * SIGNATURES_PER_POST * verifyMs(), recordedMs];
}

export async function measureRecords() {
  await using app = await App.start("witness");
  const short = await prepare(app, POSTS);
  const long = await prepare(app, 10 * POSTS);
  const turns = [];
  while (turns.length < TURNS)
    turns.push([await measureRecord(app, short.conversation), await measureRecord(app, long.conversation)]);
  const what = (posts) => `a post and its record after ${posts} posts`;
  const bare = "(baseline: the post, and verifying each signature once)";
  reportPair(`${what(POSTS)} ${bare}`, turns, ([costs]) => costs, { goal: 3 });
  reportPair(`${what(10 * POSTS)} ${bare}`, turns, ([, costs]) => costs, { goal: 3 });
  const growth = `${what(10 * POSTS)} (baseline: after ${POSTS})`;
  reportPair(growth, turns, (turn) => turn.map(([, recordedMs]) => recordedMs), { goal: LINEAR });
  reportPair(`peak memory in ${growth}`, [[short.peakMiB, long.peakMiB]], (pair) => pair, { unit: "MiB", goal: FLAT });
}
