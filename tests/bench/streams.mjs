// `cargo xtask bench streams`: compares stream delivery with a minimal Durable Object that stores a row and sends it to
// its WebSockets. Both are read by the same client code.

import { RAISED_LIMITS, WITHOUT_PINGS, median } from "../support/counting/budget.mjs";
import { CountedDeployment } from "../support/counting/counted_deployment.mjs";
import { Connection } from "../support/counting/http.mjs";
import { Listener } from "../support/counting/listener.mjs";
import * as requests from "../support/counting/requests.mjs";
import { Deployment } from "../support/deployment.mjs";
import * as envelopes from "../support/envelopes.mjs";
import { chooseSeed, seededRandom } from "../support/random.mjs";
import { startBaseline } from "./support/baseline.mjs";
import { TURNS, TURN_MS, WARM_UP_MS, repeatNearGoal, report, reportCount } from "./support/figures.mjs";
import { portAndPid } from "./support/load.mjs";
import { profile } from "./support/profile.mjs";

const BODY_BYTES = 1024;
const FAN_OUT = 1_000;
const IDLE_STREAMS = 100;
/**
 * A short keepalive interval, so that an hour's worth of keepalives at the default interval takes 18 seconds. The run
 * must last more than ten seconds, after which an idle shard hibernates and its event count restarts.
 */
const IDLE_KEEPALIVE_MS = 150;
const IDLE_KEEPALIVES = 120;

const draw = seededRandom(chooseSeed(1));
const text = requests.payload(BODY_BYTES);
const variables = { ...RAISED_LIMITS, ...WITHOUT_PINGS };

/** One publisher and a set of listeners, each of which receives everything that is published. */
class Scenario {
  #publisher;
  #next;
  #expect;
  #preamble;

  constructor({ pid, publisher, listeners, next, expect, preamble }) {
    Object.assign(this, { pid, listeners });
    this.#publisher = publisher;
    this.#next = next;
    this.#expect = expect;
    this.#preamble = preamble;
    this.rounds = 0;
  }

  /**
   * Publishes one message and waits until every listener has received it. Returns each listener's latency in
   * milliseconds.
   */
  async round() {
    this.rounds += 1;
    const wanted = this.#preamble + this.rounds;
    const begin = performance.now();
    const latencies = [];
    const arrived = this.listeners.map((listener) =>
      listener.reach(wanted).then(() => latencies.push(performance.now() - begin)),
    );
    const answered = this.#publisher.send(this.#next());
    await Promise.all(arrived);
    this.#expect(await answered);
    return latencies;
  }

  async run(milliseconds) {
    const begin = performance.now();
    const latencies = [];
    do latencies.push(...(await this.round()));
    while (performance.now() - begin < milliseconds);
    const seconds = (performance.now() - begin) / 1000;
    latencies.sort((one, other) => one - other);
    return {
      perSecond: latencies.length / seconds,
      p50: median(latencies),
      p99: latencies[Math.floor(latencies.length * 0.99)],
    };
  }

  close() {
    this.#publisher.close();
    for (const listener of this.listeners) listener.close();
  }
}

async function baselineScenario(baseline, name, count) {
  const listeners = [];
  for (let at = 0; at < count; at += 1) listeners.push(await Listener.open(baseline.port, `/${name}/listen`));
  const fresh = new requests.RequestTemplate(baseline.request(name, "broadcast", Buffer.from(text)));
  return new Scenario({
    listeners,
    preamble: 0,
    publisher: await Connection.open(baseline.port),
    next: () => fresh.take(),
    expect: requests.expectStatusOk,
  });
}

async function conclaveScenario(deployment, groups, count) {
  const { port, pid } = portAndPid(deployment);
  const listeners = [];
  while (listeners.length < count) listeners.push(await requests.subscribe(port, groups));
  const ready = groups.map((group) => requests.publish([envelopes.groupMessage(group, text)]));
  return new Scenario({
    pid,
    listeners,
    preamble: requests.PREAMBLE,
    publisher: await Connection.open(port),
    next: () => ready[draw(ready.length)].take(),
    expect: requests.expectSuccess,
  });
}

/** Runs the two scenarios alternately and reports the requested figures. */
async function compare(what, scenes, figures) {
  const turns = [];
  try {
    for (const scene of scenes) await scene.run(WARM_UP_MS);
    for (let turn = 0; turn < TURNS; turn += 1)
      turns.push([await scenes[0].run(TURN_MS), await scenes[1].run(TURN_MS)]);
    await profile(what, scenes[1].pid, (ms) => scenes[1].run(ms));
  } finally {
    for (const scene of scenes) scene.close();
  }
  for (const { of, ...shown } of figures) {
    report({
      what,
      ...shown,
      baseline: median(turns.map(([run]) => run[of])),
      conclave: median(turns.map(([, run]) => run[of])),
      ratio: median(turns.map(([baselineRun, run]) => run[of] / baselineRun[of])),
    });
  }
}

const latency = (of, goal) => ({ of, goal, isMoreBetter: false, unit: `ms, ${of}`, digits: 2 });
const DELIVERIES = { of: "perSecond", isMoreBetter: true, unit: "deliveries/s", digits: 0 };

async function measureDelivery(baseline) {
  const deployment = await Deployment.start({ shards: 1, variables, direct: true });
  try {
    const scenes = async (count) => [
      await baselineScenario(baseline, `fan-${crypto.randomUUID()}`, count),
      await conclaveScenario(deployment, [envelopes.groupId()], count),
    ];
    await repeatNearGoal(async () => compare("delivery to one stream", await scenes(1), [latency("p50", 1.5)]));
    await repeatNearGoal(async () =>
      compare("delivery to 1,000 streams", await scenes(FAN_OUT), [DELIVERIES, latency("p99", 2)]),
    );
  } finally {
    await deployment.stop();
  }
}

/** Counts the requests, messages and alarms that reach a shard while its streams are idle. */
async function countIdleEvents() {
  const keepalive = { ...RAISED_LIMITS, CONCLAVE_KEEPALIVE_INTERVAL_MS: String(IDLE_KEEPALIVE_MS) };
  const deployment = await CountedDeployment.start({ shards: 1, variables: keepalive, direct: true });
  try {
    const { port } = portAndPid(deployment);
    const groups = requests.groups(1);
    const listeners = [];
    let nonces = 0;
    const opening = await deployment.count(async () => {
      for (let at = 0; at < IDLE_STREAMS; at += 1) {
        const listener = await requests.subscribe(port, groups);
        listeners.push(listener);
        // Every later message is a Ping, so answer it with a Pong. Nonces start at 1.
        listener.onMessage = () => {
          nonces += 1;
          const nonce = BigInt(listener.count - requests.PREAMBLE);
          listener.send(requests.subscribeFrame({ case: "pong", value: { nonce } }));
        };
      }
    });
    if (opening.shards.events < IDLE_STREAMS) throw new Error("the shard did not count the opening of its streams");
    const begin = nonces;
    const wanted = IDLE_STREAMS * IDLE_KEEPALIVES;
    const { shards } = await deployment.count(async () => {
      while (nonces - begin < wanted) {
        if (listeners.some((listener) => listener.isClosed)) throw new Error("an idle stream has ended");
        await new Promise((resolve) => setTimeout(resolve, 200));
      }
    });
    reportCount(`events that wake a shard with ${IDLE_STREAMS} idle streams, in an hour`, shards.events, "events", {
      goal: 0,
    });
  } finally {
    await deployment.stop();
  }
}

const baseline = await startBaseline();
try {
  await measureDelivery(baseline);
} finally {
  await baseline.stop();
}
await countIdleEvents();
