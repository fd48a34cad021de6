// `cargo xtask bench push`: measures how fast a long queue of push notifications drains, and how much it delays other
// pushes. tests/bench/README.md explains the result rows.

import { setTimeout } from "node:timers/promises";
import { connect } from "../support/clients.mjs";
import { RAISED_LIMITS } from "../support/counting/budget.mjs";
import { Deployment } from "../support/deployment.mjs";
import { groupId } from "../support/envelopes.mjs";
import { PushReceiver, pushedMessage, subscribeTo } from "../support/push.mjs";
import { until } from "../support/until.mjs";
import { isQuick, repeatNearGoal, report, reportValue } from "./support/figures.mjs";

const BROWSERS = isQuick ? 200 : 1_600;
const RESPONSE_MS = 100;

/**
 * Makes a webhook or a browser's push subscription respond slowly, and records the arrival time of each request in
 * `arrivals`.
 */
const delayResponses = (target, arrivals = []) =>
  Object.assign(target, { arrivals, answer: () => arrivals.push(performance.now()) && setTimeout(RESPONSE_MS, 201) });

const fromAnotherAddress = (next) => (request) => {
  request.header.set("cf-connecting-ip", "203.0.113.9");
  return next(request);
};

async function measure(receiver, url) {
  const client = connect(url);
  const otherCaller = connect(url, { interceptors: [fromAnotherAddress] });
  const crowd = groupId();
  const group = groupId();
  const arrivals = [];
  for (let count = 0; count < BROWSERS; count += 1)
    await subscribeTo(client, delayResponses(receiver.subscription(), arrivals), [crowd]);
  const webhook = delayResponses(receiver.webhook());
  const browser = delayResponses(receiver.subscription());
  await subscribeTo(client, webhook, [group]);
  await subscribeTo(otherCaller, browser, [group]);

  const startMs = performance.now();
  await client.publish.publish({ envelopes: [pushedMessage(crowd)] });
  await until("a tenth of the pushes", () => arrivals.length >= BROWSERS / 10);
  const laterMs = performance.now();
  await client.publish.publish({ envelopes: [pushedMessage(group)] });
  const isDone = () => arrivals.length >= BROWSERS && webhook.arrivals.length > 0 && browser.arrivals.length > 0;
  await until("all pushes", isDone, BROWSERS * 2 * RESPONSE_MS);

  const conclave = (BROWSERS * 1_000) / (arrivals.at(-1) - startMs);
  const what = `pushing one envelope to ${BROWSERS.toLocaleString("en")} browsers`;
  report({ what, conclave, unit: "pushes/s", digits: 1, isMoreBetter: true, goal: 35 });
  reportValue("until a webhook arrives, behind its caller's queue of pushes", webhook.arrivals[0] - laterMs, "ms");
  reportValue("until a push arrives, behind another caller's queue", browser.arrivals[0] - laterMs, "ms");
}

await repeatNearGoal(async () => {
  const receiver = await PushReceiver.start();
  const variables = { ...receiver.variables, ...RAISED_LIMITS, CONCLAVE_ALLOW_ANONYMOUS: true };
  const deployment = await Deployment.start({ shards: 1, direct: true, variables });
  await measure(receiver, deployment.url).finally(() => Promise.all([deployment.stop(), receiver.stop()]));
});
