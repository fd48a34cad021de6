// Tests what a new message says its author had, and the order of a thread's messages, on seeded random threads.

import assert from "node:assert/strict";
import { test } from "node:test";
import {
  ancestryAfterOwn,
  ancestryOf,
  EMPTY_GRAPH,
  withNode,
  withoutHead,
} from "../../target/client-package/dist/rules/messages/graph.js";
import { inOrder } from "../../target/client-package/dist/rules/messages/order.js";
import { seededRandom } from "../support/random.mjs";

const SEEDS = Array.from({ length: 200 }, (_, seed) => seed * 7_919);

/** One device's messages, in the order of their arrival, with their summary. */
class Device {
  graph = EMPTY_GRAPH;
  nodes = new Map();

  get named() {
    return new Set([...this.nodes.values()].flatMap(({ parents }) => parents));
  }

  add(node, isOwn = false) {
    const { named } = this;
    const unknown = node.parents.filter((hash) => !this.nodes.has(hash) && !named.has(hash));
    this.graph = withNode(this.graph, node, { isNamed: named.has(node.hash), unknown }, isOwn);
    this.nodes.set(node.hash, node);
  }

  ancestry(unseen = []) {
    const named = unseen.flatMap((hash) => this.nodes.get(hash).parents).filter((hash) => this.nodes.has(hash));
    return ancestryOf(this.graph, unseen, named);
  }

  /** The stored messages to which `parents` lead without passing one of `unseen`. */
  reached(parents, unseen = []) {
    const found = new Set(parents);
    for (const hash of found)
      for (const parent of this.nodes.get(hash).parents)
        if (this.nodes.has(parent) && !unseen.includes(parent)) found.add(parent);
    return found;
  }
}

/** Three devices write, and get each other's messages in any order. `check` sees each new message before it is stored. */
function randomThread(seed, check = () => {}) {
  const [below, devices, all] = [seededRandom(seed), [new Device(), new Device(), new Device()], []];
  for (let step = 0; step < 60; step++) {
    const device = devices[below(3)];
    const lacking = all.filter(({ hash }) => !device.nodes.has(hash));
    if (lacking.length > 0 && below(3) > 0) device.add(lacking[below(lacking.length)]);
    else {
      const unseen = [...device.nodes.keys()].filter(() => below(5) === 0);
      const node = { hash: `${below(10)}-${step}`, at: String(below(5)), ...device.ancestry(unseen) };
      check(device, node, unseen);
      device.add(node, true);
      all.push(node);
    }
  }
  return { devices, all };
}

test("the parents of a message lead to exactly the `had` messages that its author saw", () => {
  for (const seed of SEEDS)
    randomThread(seed, (device, { parents, had, mixed }, unseen) => {
      const seen = new Set([...device.nodes.keys()].filter((hash) => !unseen.includes(hash)));
      assert.deepEqual([device.reached(parents, unseen), had, mixed], [seen, seen.size, false], `seed ${seed}`);
    });
});

test("the summary has the heads and the number of gaps, in whatever order the messages came", () => {
  for (const seed of SEEDS)
    for (const { graph, nodes, named } of randomThread(seed).devices) {
      const heads = [...nodes.keys()].filter((hash) => !named.has(hash));
      const missing = [...named].filter((hash) => !nodes.has(hash)).length;
      assert.deepEqual([graph.heads, graph.count, graph.missing], [heads, nodes.size, missing], `seed ${seed}`);
    }
});

test("after a discard, the next message leads to all others, and not to the discarded one", () => {
  for (const seed of SEEDS) {
    const [device] = randomThread(seed).devices;
    const node = { hash: "discarded", ...device.ancestry() };
    device.add(node, true);
    device.graph = withoutHead(device.graph, node.hash, node.parents);
    device.nodes.delete(node.hash);
    const { parents, had } = device.ancestry();
    assert.deepEqual([device.reached(parents), had], [new Set(device.nodes.keys()), device.nodes.size], `seed ${seed}`);
    assert.deepEqual(ancestryAfterOwn(device.graph).parents, []);
  }
});

test("an author who has read nothing since her last message names only that one", () => {
  const device = new Device();
  device.add({ hash: "a", parents: [], had: 0, mixed: false });
  assert.deepEqual(ancestryAfterOwn(device.graph), { parents: [], had: 0, mixed: false });
  device.add({ hash: "own", parents: ["a"], had: 1, mixed: true }, true);
  device.add({ hash: "b", parents: ["own"], had: 2, mixed: false });
  assert.deepEqual(ancestryAfterOwn(device.graph), { parents: ["own"], had: 2, mixed: true });
});

test("after more than 32 heads, every message is `mixed`", () => {
  const device = new Device();
  for (let hash = 0; hash < 32; hash++) device.add({ hash: String(hash), parents: [] });
  assert.equal(device.ancestry().mixed, false);
  device.add({ hash: "one more", parents: [] });
  const ancestry = device.ancestry();
  assert.deepEqual([ancestry.parents.length, ancestry.had, ancestry.mixed], [32, 33, true]);
  device.add({ hash: "own", ...ancestry }, true);
  assert.deepEqual(device.ancestry(), { parents: ["own"], had: 34, mixed: true });
});

/** The order as the format's page defines it. */
function slowOrder(nodes) {
  if (nodes.length === 0) return [];
  const free = nodes.filter(({ parents }) => !nodes.some(({ hash }) => parents.includes(hash)));
  const next = free.reduce((a, b) => ((a.at === b.at ? a.hash < b.hash : a.at < b.at) ? a : b));
  return [next, ...slowOrder(nodes.filter((node) => node !== next))];
}

test("messages are sorted by parents, time and hash, whatever their arrival, and a gap holds nothing back", () => {
  for (const seed of SEEDS)
    for (const { nodes } of randomThread(seed).devices) {
      const arrived = [...nodes.values()];
      assert.deepEqual(
        inOrder(arrived, (node) => node),
        slowOrder(arrived),
        `seed ${seed}`,
      );
    }
});
