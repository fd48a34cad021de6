// `cargo xtask bench publish`: compares storing an envelope with storing a row in a minimal Durable Object.

import { RAISED_LIMITS } from "../support/counting/budget.mjs";
import * as requests from "../support/counting/requests.mjs";
import { Deployment } from "../support/deployment.mjs";
import * as envelopes from "../support/envelopes.mjs";
import { chooseSeed, seededRandom } from "../support/random.mjs";
import { startBaseline } from "./support/baseline.mjs";
import { METRICS, compare } from "./support/figures.mjs";
import { portAndPid } from "./support/load.mjs";

const BODY_BYTES = 1024;
const BATCH = 100;
const WELCOMES = 8;
/** The number of topics that publishes are spread over. */
const GROUPS = 256;

const text = requests.payload(BODY_BYTES);
const draw = seededRandom(chooseSeed(1));
const choose = (list) => list[draw(list.length)];

/** Builds requests with one 1 KiB group message each. */
function messageRequests() {
  const ready = requests.groups(GROUPS).map((group) => requests.publish([envelopes.groupMessage(group, text)]));
  return () => choose(ready).take();
}

/** Builds requests with 100 messages of 1 KiB each, all to the same group. */
function batchRequests() {
  const list = (group) => Array.from({ length: BATCH }, () => envelopes.groupMessage(group, text));
  const ready = requests.groups(GROUPS / 16).map((group) => requests.publish(list(group)));
  return () => choose(ready).take();
}

/** Builds requests with a commit and the Welcomes for the members it adds. */
function commitRequests() {
  const make = (group) => {
    const added = Array.from({ length: WELCOMES }, () => envelopes.welcome(envelopes.installationKey(), text));
    return requests.publish([envelopes.commit(group, text), ...added]);
  };
  const ready = requests.groups(GROUPS).map(make);
  return () => choose(ready).take();
}

const row = Buffer.from(text);
const length = Buffer.alloc(4);
length.writeUInt32BE(row.length);
const rows = Buffer.concat(Array(BATCH).fill([length, row]).flat());

const baseline = await startBaseline();
let deployment;
try {
  deployment = await Deployment.start({ shards: 1, variables: RAISED_LIMITS, direct: true });
  const bare = (name, method, body) => {
    const fresh = new requests.RequestTemplate(baseline.request(name, method, body));
    return { port: baseline.port, next: () => fresh.take(), expect: requests.expectStatusOk };
  };
  const on = (next) => ({ ...portAndPid(deployment), next, expect: requests.expectSuccess });
  // Run the highest concurrency first, because it warms up the code fastest.
  for (const [inFlight, goal] of [
    [64, 1.1],
    [1, 0.65],
  ]) {
    await compare(`publishes of one envelope, ${inFlight} at a time`, {
      measure: METRICS.requests,
      goal,
      baseline: { ...bare("one", "store", row), inFlight },
      conclave: { ...on(messageRequests()), inFlight },
    });
  }
  await compare(`adding ${WELCOMES} members to an XMTP group (baseline: two calls)`, {
    measure: METRICS.latency,
    goal: 2.5,
    baseline: { ...bare("two", "pair", row), inFlight: 1 },
    conclave: { ...on(commitRequests()), inFlight: 1 },
  });
  await compare(`publishes of ${BATCH} envelopes, 8 at a time`, {
    measure: METRICS.rows(BATCH),
    goal: 0.8,
    baseline: { ...bare("one", "store-batch", rows), inFlight: 8 },
    conclave: { ...on(batchRequests()), inFlight: 8 },
  });
} finally {
  await Promise.all([deployment?.stop(), baseline.stop()]);
}
