// `cargo xtask bench browser`: measures endpoints in Chromium against a local deployment. The baselines ("floors") run
// in the same page: strict IndexedDB transactions, Ed25519 verifications in WebAssembly, and compiling the module.

import { chromium } from "playwright-core";
import { LAUNCH } from "../support/browser.mjs";
import { Deployment, temporaryFolder } from "../support/deployment.mjs";
import { writeLongHistory } from "../support/long_history.mjs";
import { prepareCase } from "./support/cases.mjs";
import { isQuick, report } from "./support/figures.mjs";
import { RAISED_LIMITS, median } from "./support/load.mjs";

const TURNS = isQuick ? 2 : 5;
const TURN_MS = isQuick ? 2_000 : 6_000;
const MEMBERS = ["ann", "ben", "cem", "dee"];
/** Concurrent posts per member. */
const IN_FLIGHT = 2;
/** Posts that a member misses while offline. */
const MISSED = isQuick ? 25 : 50;
/** Posts in the store for the cold open. */
const POSTS_STORED = isQuick ? 2_000 : 10_000;
/** Posts in one day of a busy two-member conversation. Sending them takes minutes; CONCLAVE_BENCH_POSTS sets fewer. */
const POSTS_OF_A_DAY = Number(process.env.CONCLAVE_BENCH_POSTS ?? (isQuick ? 100 : 5_000));
/** Each post has two action signatures and two durability votes. */
const SIGNATURES_A_POST = 4;
/** The case of tests/bench/verification whose floor is two Ed25519 verifications. */
const TWO_VERIFICATIONS = 1;
const PAIR_IN_FLIGHT = 8;
/** Posts between two progress lines. */
const POSTS_A_STEP = 500;
const MIB = 1024 * 1024;

/** Runs before each page's scripts. Counts write transactions and keeps a reference to the wasm memory. */
function observe() {
  const { transaction } = IDBDatabase.prototype;
  window.bench = { writes: 0, writesOf: {}, memories: [], endpoints: {} };
  IDBDatabase.prototype.transaction = function count(stores, mode, options) {
    if (mode === "readwrite") {
      window.bench.writes += 1;
      window.bench.writesOf[this.name] = (window.bench.writesOf[this.name] ?? 0) + 1;
    }
    return transaction.call(this, stores, mode, options);
  };
  for (const name of ["instantiate", "instantiateStreaming"]) {
    const plain = WebAssembly[name];
    WebAssembly[name] = async (...parameters) => {
      const result = await plain.apply(WebAssembly, parameters);
      const { memory } = (result.instance ?? result).exports;
      if (memory) window.bench.memories.push(memory);
      return result;
    };
  }
}

/** Opens an endpoint in the page and acknowledges its messages. Returns the time to open, in ms. */
const open = (page, name) =>
  page.evaluate(async (name) => {
    const { Endpoint } = await import("/client/index.js");
    const begin = performance.now();
    const endpoint = await Endpoint.open({ url: location.origin, name, worker: false, shareBytes: { known: 2 ** 40 } });
    const took = performance.now() - begin;
    // Wait for the connection: an earlier post would be queued, and its promise would not wait for it.
    for await (const event of endpoint.events()) {
      if (event.kind === "connection" && event.state === "online") break;
    }
    const held = { endpoint, heard: 0, wanted: Infinity, reached: undefined };
    window.bench.endpoints[name] = held;
    void (async () => {
      for await (const { acknowledge } of endpoint.messages()) {
        held.heard += 1;
        if (held.heard >= held.wanted) held.reached?.();
        await acknowledge();
      }
    })();
    return took;
  }, name);

const close = (page, name) => page.evaluate((name) => window.bench.endpoints[name].endpoint.close(), name);

/**
 * Makes each member send `inFlight` posts at a time, until `milliseconds` or `posts` is reached. Returns posts per
 * second and write transactions per post.
 */
const post = (page, { members, all = members, inFlight, milliseconds = Infinity, posts = Infinity }) =>
  page.evaluate(
    async ([members, all, inFlight, milliseconds, posts]) => {
      const [begin, writes] = [performance.now(), window.bench.writes];
      let [begun, certified] = [0, 0];
      const author = async (name) => {
        const others = all.filter((other) => other !== name);
        const to = others.length === 1 ? `agent:${others[0]}` : `group:${others.join(",")}`;
        while (performance.now() - begin < (milliseconds ?? Infinity) && begun < (posts ?? Infinity)) {
          begun += 1;
          await window.bench.endpoints[name].endpoint.send(to, `post ${begun} of ${name}`);
          certified += 1;
        }
      };
      await Promise.all(members.flatMap((name) => Array.from({ length: inFlight }, () => author(name))));
      const seconds = (performance.now() - begin) / 1000;
      return {
        perSecond: certified / seconds,
        writesEach: (window.bench.writes - writes) / certified,
        certified,
      };
    },
    [members, all, inFlight, milliseconds, posts].map((value) => (value === Infinity ? null : value)),
  );

/** Measures strict transactions per second on parallel databases. Each transaction writes one 1 KiB row. */
const transactions = (page, databases, milliseconds) =>
  page.evaluate(
    async ([databases, milliseconds]) => {
      const promised = (request) =>
        new Promise((resolve, reject) => {
          request.onsuccess = () => resolve(request.result);
          request.onerror = () => reject(request.error);
        });
      const connections = await Promise.all(
        Array.from({ length: databases }, (_, at) => {
          const request = indexedDB.open(`floor-${at}`, 1);
          request.onupgradeneeded = () => request.result.createObjectStore("rows", { autoIncrement: true });
          return promised(request);
        }),
      );
      const row = new Uint8Array(1024).fill(7);
      const begin = performance.now();
      let done = 0;
      await Promise.all(
        connections.map(async (connection) => {
          while (performance.now() - begin < milliseconds) {
            const transaction = connection.transaction("rows", "readwrite", { durability: "strict" });
            transaction.objectStore("rows").add(row);
            await new Promise((resolve, reject) => {
              transaction.oncomplete = resolve;
              transaction.onabort = () => reject(transaction.error);
            });
            done += 1;
          }
        }),
      );
      const perSecond = (done * 1000) / (performance.now() - begin);
      for (const connection of connections) connection.close();
      return perSecond;
    },
    [databases, milliseconds],
  );

/** Milliseconds that one Ed25519 verification takes in the page that has prepared `TWO_VERIFICATIONS`. */
const verification = (prepared) =>
  prepared.evaluate(({ floor }, milliseconds) => {
    let rounds = 0;
    const begin = performance.now();
    while (performance.now() - begin < milliseconds) {
      floor(16);
      rounds += 16;
    }
    return (performance.now() - begin) / rounds / 2;
  }, TURN_MS / 4);

/** Measures wasm memory and the JavaScript heap (with its buffers) after garbage collection, in MiB. */
async function memory(page) {
  const session = await page.context().newCDPSession(page);
  await session.send("HeapProfiler.collectGarbage");
  const { usedSize, backingStorageSize = 0 } = await session.send("Runtime.getHeapUsage");
  await session.detach();
  const module = await page.evaluate(() =>
    window.bench.memories.reduce((sum, { buffer }) => sum + buffer.byteLength, 0),
  );
  return { module: module / MIB, heap: (usedSize + backingStorageSize - Math.min(backingStorageSize, module)) / MIB };
}

const deployment = await Deployment.start({ shards: 1, variables: RAISED_LIMITS });
const profile = temporaryFolder();
// Keep the profile on disk. In memory, durable transactions would cost nothing.
const context = await chromium.launchPersistentContext(profile.path, LAUNCH);
await context.addInitScript(observe);
const newPage = async () => {
  const page = await context.newPage();
  // The landing page moves, which would take time from the measurement.
  await page.goto(`${deployment.url}/docs/`);
  return page;
};

try {
  await start();
  await fourMembers();
  await twoMembers();
  await coldOpen();
} finally {
  await context.close();
  await deployment.stop();
  profile.remove();
}

/** Measures the time to fetch, compile and instantiate the module. */
async function start() {
  const turns = [];
  for (let turn = 0; turn < TURNS * 2; turn += 1) {
    const page = await newPage();
    const bare = await page.evaluate(async () => {
      const begin = performance.now();
      await WebAssembly.compile(
        await (await fetch("/client/conclave_web_client_bg.wasm", { cache: "no-store" })).arrayBuffer(),
      );
      return performance.now() - begin;
    });
    const ours = await page.evaluate(async () => {
      const begin = performance.now();
      const glue = await import("/client/conclave_web_client.js");
      await glue.default({ module_or_path: fetch("/client/conclave_web_client_bg.wasm", { cache: "no-store" }) });
      return performance.now() - begin;
    });
    turns.push([bare, ours]);
    await page.close();
  }
  report({
    what: "start of the WebAssembly module, fetched from this machine, against fetching and compiling it",
    unit: "ms",
    digits: 1,
    isMoreBetter: false,
    goal: null,
    cpuRatio: Number.NaN,
    floor: median(turns.map(([bare]) => bare)),
    backend: median(turns.map(([, ours]) => ours)),
    ratio: median(turns.map(([bare, ours]) => ours / bare)),
  });
}

/** Measures posts per second among four endpoints in one page, and how fast one of them catches up. */
async function fourMembers() {
  const page = await newPage();
  for (const name of MEMBERS) await open(page, name);
  // The first post creates the conversation. The following ones are the warm-up.
  await post(page, { members: MEMBERS.slice(0, 1), all: MEMBERS, inFlight: 1, posts: 1 });
  await post(page, { members: MEMBERS, inFlight: IN_FLIGHT, milliseconds: TURN_MS });
  const turns = [];
  for (let turn = 0; turn < TURNS; turn += 1) {
    const bare = await transactions(page, MEMBERS.length, TURN_MS / 3);
    const ours = await post(page, { members: MEMBERS, inFlight: IN_FLIGHT, milliseconds: TURN_MS });
    turns.push({ bare: bare / ours.writesEach, ...ours });
  }
  const writes = median(turns.map(({ writesEach }) => writesEach));
  report({
    what: `certified posts, 4 endpoints of a page, against strict IndexedDB transactions (${writes.toFixed(0)} a post)`,
    unit: "posts/s",
    digits: 1,
    isMoreBetter: true,
    goal: null,
    cpuRatio: Number.NaN,
    floor: median(turns.map(({ bare }) => bare)),
    backend: median(turns.map(({ perSecond }) => perSecond)),
    ratio: median(turns.map(({ bare, perSecond }) => perSecond / bare)),
  });
  const writesEach = writes / MEMBERS.length;
  report({
    what: "write transactions of one of these endpoints for a post, its acknowledgment included",
    unit: "transactions",
    digits: 1,
    isMoreBetter: false,
    goal: 6,
    cpuRatio: Number.NaN,
    floor: 1,
    backend: writesEach,
    ratio: writesEach,
  });

  const [late] = MEMBERS.slice(-1);
  const caughtUp = [];
  for (let turn = 0; turn < Math.ceil(TURNS / 2); turn += 1) {
    await close(page, late);
    await post(page, { members: MEMBERS.slice(0, 3), all: MEMBERS, inFlight: IN_FLIGHT, posts: MISSED });
    const bare = await transactions(page, 1, TURN_MS / 3);
    const before = await page.evaluate(() => ({ ...window.bench.writesOf }));
    const begin = performance.now();
    await open(page, late);
    await page.evaluate(
      ([name, missed]) => {
        const held = window.bench.endpoints[name];
        return new Promise((resolve) => {
          Object.assign(held, { wanted: missed, reached: resolve });
          if (held.heard >= missed) resolve();
        });
      },
      [late, MISSED],
    );
    const perSecond = (MISSED * 1000) / (performance.now() - begin);
    const after = await page.evaluate(() => ({ ...window.bench.writesOf }));
    const written = Math.max(...Object.keys(after).map((name) => after[name] - (before[name] ?? 0)));
    caughtUp.push({ perSecond, bare: bare / (written / MISSED), writesEach: written / MISSED });
  }
  report({
    what: `records that one of four catches up with, ${MISSED} of them, its opening included, against strict IndexedDB transactions (${median(caughtUp.map(({ writesEach }) => writesEach)).toFixed(1)} a record)`,
    unit: "records/s",
    digits: 1,
    isMoreBetter: true,
    goal: null,
    cpuRatio: Number.NaN,
    floor: median(caughtUp.map(({ bare }) => bare)),
    backend: median(caughtUp.map(({ perSecond }) => perSecond)),
    ratio: median(caughtUp.map(({ bare, perSecond }) => perSecond / bare)),
  });
  await page.close();
}

/** Measures an endpoint's memory use in a long two-member conversation. */
async function twoMembers() {
  const [writer, reader] = [await newPage(), await newPage()];
  await open(writer, "eve");
  await open(reader, "fay");
  // A stranger's posts would be slowed down, and stopped when its share is used up.
  await reader.evaluate(() => window.bench.endpoints.fay.endpoint.accept("agent:eve"));
  const pair = { members: ["eve"], all: ["eve", "fay"], inFlight: PAIR_IN_FLIGHT };
  await post(writer, { ...pair, posts: 1 });
  const fresh = await memory(reader);
  for (let written = 0; written < POSTS_OF_A_DAY; written += POSTS_A_STEP) {
    const { perSecond } = await post(writer, { ...pair, posts: Math.min(POSTS_A_STEP, POSTS_OF_A_DAY - written) });
    console.error(`${written} of ${POSTS_OF_A_DAY} posts, ${perSecond.toFixed(1)} a second`);
  }
  const later = await memory(reader);
  const [total, atFirst] = [later, fresh].map(({ module, heap }) => module + heap);
  report({
    what: `memory of a page with one endpoint after ${POSTS_OF_A_DAY} posts of a conversation of two (module ${later.module.toFixed(1)}, JavaScript ${later.heap.toFixed(1)}), against the first`,
    unit: "MiB",
    digits: 1,
    isMoreBetter: false,
    goal: null,
    cpuRatio: Number.NaN,
    floor: atFirst,
    backend: total,
    ratio: total / atFirst,
  });
  await reader.close();
  await writer.close();
}

/** Measures the time to open a long history, with the default workers and on the page's thread alone. */
async function coldOpen() {
  const page = await newPage();
  await writeLongHistory(page, "gil", POSTS_STORED);
  const prepared = await prepareCase(page, TWO_VERIFICATIONS);
  const cores = await page.evaluate(() => navigator.hardwareConcurrency);
  for (const [where, worker, goal] of [
    [`on ${cores} cores`, undefined, 1.4],
    ["with `worker: false`", false, null],
  ]) {
    const turns = [];
    for (let turn = 0; turn < Math.ceil(TURNS / 2); turn += 1) {
      const bare = (await verification(prepared)) * POSTS_STORED * SIGNATURES_A_POST;
      turns.push([
        bare,
        await page.evaluate(async (worker) => {
          const { Endpoint } = await import("/client/index.js");
          const begin = performance.now();
          const endpoint = await Endpoint.open({ url: location.origin, name: "gil", storageName: "gil", worker });
          const took = performance.now() - begin;
          await endpoint.close();
          return took;
        }, worker),
      ]);
    }
    report({
      what: `cold open with ${POSTS_STORED} certified posts ${where}, against verifying their ${POSTS_STORED * SIGNATURES_A_POST} signatures bare`,
      unit: "s",
      digits: 2,
      isMoreBetter: false,
      goal,
      cpuRatio: Number.NaN,
      floor: median(turns.map(([bare]) => bare)) / 1000,
      backend: median(turns.map(([, ours]) => ours)) / 1000,
      ratio: median(turns.map(([bare, ours]) => ours / bare)),
    });
  }
}
