// Measures the CPU time of a runtime that has warmed up. Every turn does a fixed amount of work, so that the storage of
// all sides grows at the same rate, and a busy machine does not shorten the warm-up.

import { isQuick } from "../support/figures.mjs";
import { profile } from "../support/profile.mjs";
import { publishEach, readAll } from "./messages.mjs";
import { compareSides, startSides, withTimeout } from "./sides.mjs";

const TOPICS = 32;
const PAGE = 1000;
const READERS = 100;
/** The number of turns that are not measured, during which V8 optimises the WebAssembly and JavaScript. */
const WARM_UP_TURNS = isQuick ? 4 : 10;
/** The highest ratio that counts as the same cost. Two identical builds measured 0.97 to 1.08. */
const SAME_COST = 1.08;

/**
 * Measures the sides of the given `kinds`, and reports `rows` in CPU time per operation. `prepare(connect, side)`
 * returns a function that runs one turn of `operations` operations. `connect(topic)` subscribes a new user, by default
 * to a new topic.
 */
async function measureWorkload({ kinds = ["party", "plain"], operations, prepare, rows }) {
  await using running = new AsyncDisposableStack();
  const sides = [];
  for (const side of await startSides(running, kinds)) {
    const connect = async (topic = side.newTopic()) =>
      running.adopt(await side.connect(topic, await side.newUser()), (client) => client.close());
    sides.push({ ...side, runTurn: await withTimeout(prepare(connect, side)), cpuMs: 0 });
  }
  // A turn is charged from the end of the side's previous one, so that work deferred until it was idle counts too.
  const measure = async (side) => {
    const beforeMs = side.cpuMs;
    await side.runTurn();
    side.cpuMs = side.runtime.cpuMs();
    return (side.cpuMs - beforeMs) / operations;
  };
  for (let turn = 0; turn < WARM_UP_TURNS; turn += 1) for (const side of sides) await withTimeout(measure(side));
  const cpuRows = rows.map((row) => ({ kind: "plain", pick: (ms) => ms, unit: "ms of CPU", ...row }));
  await compareSides(sides, measure, cpuRows);
  const { runtime, runTurn } = sides.findLast(({ kind }) => kind === "plain");
  await profile(rows.at(-1).what, runtime.pid, async (ms) => {
    for (const end = performance.now() + ms; performance.now() < end; ) await runTurn();
  });
}

async function connectMany(count, connect) {
  const clients = [];
  while (clients.length < count) clients.push(await connect());
  return clients;
}

export function measureManyTopics() {
  const publishesEach = 12;
  const withLogin = `a publish in an app with a login, on ${TOPICS} topics at once`;
  return measureWorkload({
    kinds: ["party", "plain", "login"],
    operations: TOPICS * publishesEach,
    async prepare(connect) {
      const authors = await connectMany(TOPICS, connect);
      return () => Promise.all(authors.map((author) => publishEach(publishesEach, author)));
    },
    rows: [
      { what: `${withLogin} (baseline: without a login)`, kind: "login", baseline: "plain", goal: SAME_COST },
      { what: withLogin, kind: "login" },
      { what: `a publish on a WebSocket, on ${TOPICS} topics at once`, goal: 1 },
    ],
  });
}

export function measureReading() {
  const operations = 30;
  return measureWorkload({
    operations,
    async prepare(connect) {
      const client = await connect();
      const texts = await publishEach(PAGE, client);
      return async () => {
        for (let page = 0; page < operations; page += 1) await readAll(client, texts);
      };
    },
    rows: [{ what: "reading 1,000 envelopes", goal: 1 }],
  });
}

export function measureOnePublisher() {
  const operations = 250;
  return measureWorkload({
    operations,
    async prepare(connect) {
      const author = await connect();
      return () => publishEach(operations, author);
    },
    rows: [{ what: "a publish on a WebSocket, one at a time", goal: 2 }],
  });
}

export function measureManyReaders() {
  const operations = 40;
  return measureWorkload({
    operations,
    async prepare(connect, side) {
      const topic = side.newTopic();
      const [author, ...readers] = await connectMany(READERS, () => connect(topic));
      return () => publishEach(operations, author, readers);
    },
    rows: [{ what: `a publish to ${READERS} readers`, goal: 2 }],
  });
}
