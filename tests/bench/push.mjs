// `cargo xtask bench push`: how fast a long queue of pushes leaves, and who waits behind it. docs/benchmarks.md explains the rows.

import { setTimeout } from "node:timers/promises";
import { connect } from "../support/clients.mjs";
import { Deployment } from "../support/deployment.mjs";
import { groupId } from "../support/envelopes.mjs";
import { PushReceiver, pushedMessage, subscribeTo } from "../support/push.mjs";
import { until } from "../support/until.mjs";
import { isQuick, repeatNearGoal, report, reportValue } from "./support/figures.mjs";
import { RAISED_LIMITS } from "./support/load.mjs";

const BROWSERS = isQuick ? 200 : 1_600;
const ANSWER_MS = 100;
/** As many as the Dispatcher has open at one push service. */
const IN_FLIGHT = 5;
const BASELINE_ROUNDS = 20;

/** Makes a webhook or a browser's subscription answer slowly. `arrivals` gets the time of each request. */
const slow = (target, arrivals = []) =>
  Object.assign(target, { arrivals, answer: () => arrivals.push(performance.now()) && setTimeout(ANSWER_MS, 201) });

const fromAnotherAddress = (next) => (request) => {
  request.header.set("cf-connecting-ip", "203.0.113.9");
  return next(request);
};

/** The baseline: requests a second, with nothing to store or to encrypt. */
async function fetchRate({ url }) {
  const startMs = performance.now();
  const post = async () => {
    for (let round = 0; round < BASELINE_ROUNDS; round += 1) await fetch(url, { method: "POST", body: "x" });
  };
  await Promise.all(Array.from({ length: IN_FLIGHT }, post));
  return (IN_FLIGHT * BASELINE_ROUNDS * 1_000) / (performance.now() - startMs);
}

async function measure(receiver, url) {
  const client = connect(url);
  const otherCaller = connect(url, { interceptors: [fromAnotherAddress] });
  const crowd = groupId();
  const group = groupId();
  const arrivals = [];
  for (let count = 0; count < BROWSERS; count += 1)
    await subscribeTo(client, slow(receiver.subscription(), arrivals), [crowd]);
  const webhook = slow(receiver.webhook());
  const browser = slow(receiver.subscription());
  await subscribeTo(client, webhook, [group]);
  await subscribeTo(otherCaller, browser, [group]);
  const baseline = await fetchRate(slow(receiver.subscription()));

  const startMs = performance.now();
  await client.publish.publish({ envelopes: [pushedMessage(crowd)] });
  await until("a tenth of the pushes", () => arrivals.length >= BROWSERS / 10);
  const laterMs = performance.now();
  await client.publish.publish({ envelopes: [pushedMessage(group)] });
  const isDone = () => arrivals.length >= BROWSERS && webhook.arrivals.length > 0 && browser.arrivals.length > 0;
  await until("all pushes", isDone, BROWSERS * 2 * ANSWER_MS);

  const conclave = (BROWSERS * 1_000) / (arrivals.at(-1) - startMs);
  const rate = { conclave, unit: "pushes/s", digits: 1, isMoreBetter: true };
  report({ what: `a queue of ${BROWSERS.toLocaleString("en")} pushes`, ...rate, goal: 35 });
  report({ what: "the same, over `fetch` alone", ...rate, baseline, ratio: conclave / baseline, goal: null });
  reportValue("a webhook of the same caller arrives after", webhook.arrivals[0] - laterMs, "ms");
  reportValue("another caller's push arrives after", browser.arrivals[0] - laterMs, "ms");
}

await repeatNearGoal(async () => {
  const receiver = await PushReceiver.start();
  const variables = { ...receiver.variables, ...RAISED_LIMITS, CONCLAVE_OPEN: true };
  const deployment = await Deployment.start({ shards: 1, direct: true, variables });
  await measure(receiver, deployment.url).finally(() => Promise.all([deployment.stop(), receiver.stop()]));
});
