// Tests that commits keep the cached posts up to date, and that the store is read only for the posts that are missing.

import assert from "node:assert/strict";
import { test } from "node:test";
import { PostCache } from "./post_cache.ts";

const BEN = "agent:ben";
const jws = (payload) => ({ payload: Buffer.from(JSON.stringify(payload)).toString("base64url"), signatures: [{}] });
const DESCRIPTOR = JSON.stringify({ members: [jws({ agentId: "id", agentName: "ben" })] });

const recordLine = (position, signers) =>
  JSON.stringify({
    kind: "certified_record",
    actionCertifiedRecord: {
      recordCore: { action: { postIntentHash: `hash ${position}`, postIntent: { authorAgentId: "id" } } },
      actionCertificate: { signatures: Array(signers).fill(jws({ senderAgentId: "id" })) },
    },
    durabilityCertificate: { votes: [] },
  });

/** A fake engine with one conversation, whose posts start with three signatures each, and a cache over it. */
class Store {
  cache = new PostCache(this);
  /** The range of each read of the history, and the hashes of each read of arrival times. */
  reads = [];
  /** Runs between reading the store and returning the result. */
  duringRead = () => undefined;

  constructor(length) {
    this.lines = Array.from({ length }, (_, position) => recordLine(position, 3));
  }

  async call(operation, [, query]) {
    const result = operation === "history" ? this.#page(JSON.parse(query)) : this.#arrivals(query);
    await this.duringRead();
    return result;
  }

  commit(position, signers, hasEntry = true) {
    const line = (this.lines[position] = recordLine(position, signers));
    this.cache.apply({
      address: BEN,
      stored: "record",
      position,
      entry: hasEntry ? `${DESCRIPTOR}\n${line}` : undefined,
    });
  }

  /** Reads posts through the cache, and returns the number of signers of each as one digit. */
  async signers(start = 0, end = this.lines.length) {
    return (await this.cache.read(BEN, start, end)).map(({ actionSigners }) => actionSigners.length).join("");
  }

  #page({ start: { position }, limit }) {
    this.reads.push([position, position + limit]);
    const lines = this.lines.slice(position, position + limit);
    const header = { end: [this.lines.length, 0], from: [position, 0], next: [position + lines.length, 0] };
    return [JSON.stringify(header), DESCRIPTOR, ...lines].join("\n");
  }

  #arrivals(hashes) {
    this.reads.push(hashes);
    return hashes.map((hash) => (hash === "unknown" ? 0 : 7));
  }
}

async function loaded(length) {
  const store = new Store(length);
  await store.signers();
  store.reads = [];
  return store;
}

test("a new post or a late signature updates the cache without reading the store", async () => {
  const store = await loaded(6);
  store.commit(6, 3);
  store.commit(4, 4);
  assert.deepEqual([await store.signers(), store.reads], ["3333433", []]);
});

test("only the posts that a commit changed without supplying them are read again", async () => {
  const store = await loaded(6);
  for (const position of [1, 2, 6]) store.commit(position, 4, false);
  assert.deepEqual(
    [await store.signers(), store.reads],
    [
      "3443334",
      [
        [1, 3],
        [6, 7],
      ],
    ],
  );
});

test("a failed read is not cached", async (t) => {
  const store = new Store(2);
  t.mock.method(store, "duringRead", () => Promise.reject(new Error("no room")), { times: 1 });
  await assert.rejects(store.signers(), /no room/);
  assert.equal(await store.signers(), "33");
});

test("a post that two views need at once is read once", async () => {
  const store = new Store(4);
  assert.deepEqual([await Promise.all([store.signers(), store.signers(2)]), store.reads], [["3333", "33"], [[0, 4]]]);
});

test("a signature that is committed during a read is not overwritten by its result", async () => {
  const store = new Store(3);
  store.duringRead = () => store.commit(2, 4);
  assert.deepEqual([await store.signers(), await store.signers()], ["334", "334"]);
});

test("a read of a conversation that has just been forgotten returns no posts", async () => {
  const store = await loaded(3);
  store.lines = [];
  store.cache.delete(BEN);
  assert.equal(await store.signers(0, 3), "");
});

test("trim() evicts the posts outside the wanted ranges", async () => {
  const store = await loaded(20);
  store.cache.trim(
    BEN,
    [
      [2, 4],
      [16, 20],
    ],
    () => [],
  );
  await store.signers();
  assert.deepEqual(store.reads, [
    [0, 2],
    [4, 16],
  ]);
});

test("trim() evicts nothing while only a few posts are unwanted", async () => {
  const store = await loaded(12);
  store.cache.trim(BEN, [[8, 12]], () => []);
  await store.signers();
  assert.deepEqual(store.reads, []);
});

test("trim() keeps the arrival times of the wanted and the uncertified posts", async () => {
  const store = await loaded(20);
  const hashes = ["hash 0", "hash 19", "announced"];
  await store.cache.readArrivals(BEN, hashes);
  store.cache.trim(BEN, [[19, 20]], () => ["announced"]);
  await store.cache.readArrivals(BEN, hashes);
  assert.deepEqual(store.reads, [hashes, ["hash 0"]]);
});

test("trim() evicts the arrival times of posts that were never certified", async () => {
  const store = new Store(0);
  for (let at = 1; at <= 20; at += 1) store.cache.apply({ address: BEN, stored: "arrival", hash: `hash ${at}`, at });
  store.cache.trim(BEN, [], () => []);
  await store.cache.readArrivals(BEN, ["hash 1"]);
  assert.deepEqual(store.reads, [["hash 1"]]);
});

test("a read in progress still returns all of its posts after trim()", async () => {
  const store = await loaded(20);
  store.commit(0, 4, false);
  store.duringRead = () => store.cache.trim(BEN, [], () => []);
  assert.equal(await store.signers(), "4".padEnd(20, "3"));
});

test("an arrival time is read at most once, and not at all if a commit has supplied it", async () => {
  const store = new Store(0);
  store.cache.apply({ address: BEN, stored: "arrival", hash: "new", at: 9 });
  const hashes = ["old", "unknown", "new"];
  await store.cache.readArrivals(BEN, hashes);
  const arrivalOf = await store.cache.readArrivals(BEN, hashes);
  assert.deepEqual([hashes.map(arrivalOf), store.reads], [[7, undefined, 9], [["old", "unknown"]]]);
});
