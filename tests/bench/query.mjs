// `cargo xtask bench query`: compares reading pages of envelopes with reading the same number of bytes from a minimal
// Durable Object.

import { Deployment } from "../support/deployment.mjs";
import * as envelopes from "../support/envelopes.mjs";
import { METRICS, compare, reportCount } from "./support/figures.mjs";
import { startBaseline } from "./support/baseline.mjs";
import { CountedDeployment } from "./support/counted_deployment.mjs";
import { Connection } from "./support/http.mjs";
import { RAISED_LIMITS, portAndPid } from "./support/load.mjs";
import * as requests from "./support/requests.mjs";
import { reportRequestCosts } from "./support/shard_costs.mjs";

const BODY_BYTES = 1024;
const PAGE = 1000;
const IN_FLIGHT = 4;
const TOPICS = 100;

const text = requests.payload(BODY_BYTES);

/** Publishes enough envelopes to fill one page, spread over the groups. */
async function fill(port, groups) {
  const connection = await Connection.open(port);
  const share = PAGE / groups.length;
  for (const group of groups) {
    const list = Array.from({ length: share }, () => envelopes.groupMessage(group, text));
    requests.expectSuccess(await connection.send(requests.publish(list).take()));
  }
  connection.close();
}

/** Returns the size of the response body in bytes. */
async function responseBytes(port, request) {
  const connection = await Connection.open(port);
  const { body } = await connection.send(request);
  connection.close();
  return body.reduce((sum, piece) => sum + piece.length, 0);
}

const pageRequest = (groups, limit) =>
  requests.query(
    groups.map((group) => [envelopes.groupTopic(group), 0n]),
    limit,
  );

const baseline = await startBaseline();
let deployment;
try {
  deployment = await Deployment.start({ shards: 1, variables: RAISED_LIMITS, direct: true });
  const { port, pid } = portAndPid(deployment);
  const sides = (request, rows, inFlight) => ({
    baseline: {
      port: baseline.port,
      inFlight,
      next: constant(baseline.request("page", `rows/${rows}`)),
      expect: requests.expectStatusOk,
    },
    conclave: { port, pid, inFlight, next: constant(request), expect: requests.expectSuccess },
  });
  const one = requests.groups(1);
  await fill(port, one);
  // Give the baseline the same number of rows and the same total size as the backend's page.
  await fillBaseline("page", Math.floor((await responseBytes(port, pageRequest(one, PAGE))) / PAGE));
  await compare("reading pages of 1,000 envelopes", {
    measure: METRICS.bytes,
    goal: 0.8,
    ...sides(pageRequest(one, PAGE), PAGE, IN_FLIGHT),
  });
  const many = requests.groups(TOPICS);
  await fill(port, many);
  await compare(`reading one envelope with a query of ${TOPICS} topics`, {
    measure: METRICS.latency,
    goal: 2.5,
    ...sides(pageRequest(many, 1), 1, 1),
  });
} finally {
  await Promise.all([deployment?.stop(), baseline.stop()]);
}

const counted = await CountedDeployment.start({ shards: 1, variables: RAISED_LIMITS, direct: true });
try {
  const { port } = portAndPid(counted);
  const count = (what, request, inFlight, budgets) =>
    reportRequestCosts(what, counted, { next: constant(request), inFlight }, budgets);
  const one = requests.groups(1);
  await fill(port, one);
  const what = "a page of 1,000 envelopes";
  reportCount(what, (await responseBytes(port, pageRequest(one, PAGE))) / 1_024, "KiB", { budget: 1_136 });
  await count(what, pageRequest(one, PAGE), 1, { events: 1, statements: 2, rowsRead: 2_003 });
  await count(`${IN_FLIGHT} such pages at a time`, pageRequest(one, PAGE), IN_FLIGHT, {
    loads: IN_FLIGHT,
    events: 2 * IN_FLIGHT,
  });
  const many = requests.groups(TOPICS);
  await fill(port, many);
  await count(`one envelope with a query of ${TOPICS} topics`, pageRequest(many, 1), 1, {
    events: 1,
    statements: 2,
    rowsRead: 5,
  });
} finally {
  await counted.stop();
}

function constant(bytes) {
  return () => bytes;
}

/** Stores enough rows in a baseline object to fill one page. */
async function fillBaseline(object, bytes) {
  const connection = await Connection.open(baseline.port);
  const fresh = new requests.RequestTemplate(baseline.request(object, "store", Buffer.from(requests.payload(bytes))));
  for (let row = 0; row < PAGE; row += 1) requests.expectStatusOk(await connection.send(fresh.take()));
  connection.close();
}
