// Measures a new runtime process on existing storage: its first delivery, and the publishes that follow.

import { publishEach } from "./messages.mjs";
import { compareSides, startSides, withTimeout } from "./sides.mjs";

const NEXT_PUBLISHES = 100;

/** Starts the side's runtime, then connects, subscribes and publishes as a returning user. Stops the runtime again. */
async function coldStart({ runtime, connect, topic, user }) {
  const mark = () => ({ cpuMs: runtime.cpuMs(), ms: performance.now() });
  const spawnedMs = performance.now();
  await runtime.start();
  const listening = mark();
  const client = await connect(topic, user);
  await publishEach(1, client);
  const delivered = mark();
  await publishEach(NEXT_PUBLISHES, client);
  const ended = mark();
  client.close();
  await runtime.stop();
  return {
    firstMs: delivered.ms - listening.ms,
    firstCpuMs: delivered.cpuMs - listening.cpuMs,
    sinceSpawnMs: delivered.ms - spawnedMs,
    nextMs: (ended.ms - delivered.ms) / NEXT_PUBLISHES,
    nextCpuMs: (ended.cpuMs - delivered.cpuMs) / NEXT_PUBLISHES,
  };
}

function rowsFor(kind, isolate) {
  const first = `the first delivery in ${isolate}`;
  const next = `each of the next ${NEXT_PUBLISHES} publishes in ${isolate}`;
  return [
    { what: first, kind, pick: (run) => run.firstMs, unit: "ms", goal: 3 },
    { what: first, kind, pick: (run) => run.firstCpuMs, unit: "ms of CPU" },
    { what: `${first}, from spawning the runtime`, kind, pick: (run) => run.sinceSpawnMs, unit: "ms" },
    { what: next, kind, pick: (run) => run.nextCpuMs, unit: "ms of CPU", goal: 4 },
    { what: next, kind, pick: (run) => run.nextMs, unit: "ms" },
  ];
}

export async function measureColdIsolate() {
  await using running = new AsyncDisposableStack();
  const sides = [];
  for (const side of await startSides(running, ["party", "plain", "login"])) {
    const returning = { ...side, topic: side.newTopic(), user: await side.newUser() };
    await side.runtime.stop();
    // This start creates the topic's storage, and warms up the benchmark's own client.
    await withTimeout(coldStart(returning));
    sides.push(returning);
  }
  await compareSides(sides, coldStart, [
    ...rowsFor("plain", "a cold isolate"),
    ...rowsFor("login", "a cold isolate with a login"),
  ]);
}
