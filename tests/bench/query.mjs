// `cargo xtask bench query`: compares reading pages of envelopes with reading the same number of bytes from a minimal
// Durable Object.

import { RAISED_LIMITS } from "../support/counting/budget.mjs";
import { Connection } from "../support/counting/http.mjs";
import * as requests from "../support/counting/requests.mjs";
import { Deployment } from "../support/deployment.mjs";
import { startBaseline } from "./support/baseline.mjs";
import { METRICS, compare } from "./support/figures.mjs";
import { portAndPid } from "./support/load.mjs";

const BODY_BYTES = 1024;
const PAGE = 1000;
const IN_FLIGHT = 4;
const TOPICS = 100;

const text = requests.payload(BODY_BYTES);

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
  await requests.fill(port, one, PAGE, text);
  // Give the baseline the same number of rows and the same total size as the backend's page.
  await fillBaseline("page", Math.floor((await requests.responseBytes(port, requests.query(one, PAGE))) / PAGE));
  await compare("reading pages of 1,000 envelopes", {
    measure: METRICS.bytes,
    goal: 0.8,
    ...sides(requests.query(one, PAGE), PAGE, IN_FLIGHT),
  });
  const many = requests.groups(TOPICS);
  await requests.fill(port, many, PAGE, text);
  await compare(`reading one envelope with a query of ${TOPICS} topics`, {
    measure: METRICS.latency,
    goal: 2.5,
    ...sides(requests.query(many, 1), 1, 1),
  });
} finally {
  await Promise.all([deployment?.stop(), baseline.stop()]);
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
