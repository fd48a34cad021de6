// Runs attacks that used to shift their cost onto other callers, each alongside a victim that must still be served.
// tests/sim and the crates cover the underlying rules.

import assert from "node:assert/strict";
import fs from "node:fs";
import { test } from "node:test";
import { ATTACKER, whileRateLimited } from "../support/attack_runner.mjs";
import * as halfSentMessages from "../support/attacks/half_sent_messages.mjs";
import * as manyNetworks from "../support/attacks/many_networks.mjs";
import * as multiplyDelivery from "../support/attacks/multiply_delivery.mjs";
import { Deployment } from "../support/deployment.mjs";
import { frame } from "../support/raw_http.mjs";
import { TRANSPORTS } from "../support/subscriber.mjs";
import { until } from "../support/until.mjs";

const MIB = 1 << 20;
const OUT_OF_RANGE = 11;
const skip = process.platform !== "linux" && "needs /proc and several loopback addresses";

/** Starts a deployment with the settings that the attack requires, and then starts the attack's victim. */
async function start(t, { variables, trustedProxies, victim: startVictim }, more) {
  const deployment = await Deployment.start({ shards: 1, trustedProxies, variables: { ...variables, ...more } });
  t.after(() => deployment.stop());
  const victim = await startVictim(deployment.url);
  t.after(() => victim.leave?.());
  await victim.act();
  return { deployment, url: deployment.url, victim };
}

test("incomplete WebSocket messages do not exhaust memory, and oversized ones close the socket", {
  skip,
}, async (t) => {
  const { deployment, url, victim } = await start(t, halfSentMessages);
  const status = `/proc/${deployment.runtimes()[0].pid}/status`;
  const residentBytes = () => 1024 * Number(/VmRSS:\s*(\d+)/.exec(fs.readFileSync(status, "utf8"))[1]);
  const before = residentBytes();
  const stop = new AbortController();
  const counts = {};
  const attacking = halfSentMessages.attack({ url, address: ATTACKER, signal: stop.signal, counts });
  try {
    await until("all messages to be written", () => counts.sent === 52);
    const grown = residentBytes() - before;
    assert.ok(grown < 80 * MIB, `${grown} bytes`);
    await until("the sockets with long messages to be closed", () => counts.closed >= 12);
    await victim.act();
  } finally {
    stop.abort();
    await attacking;
  }

  const [long, longer] = await Promise.all([1, 2].map(() => TRANSPORTS["a WebSocket"].open(url)));
  long.sendFrame(frame(Buffer.alloc(4 * MIB + 1)));
  longer.sendFrame(frame(Buffer.alloc(5 * MIB)));
  assert.deepEqual([await long.closed(), await longer.closed()], [4000 + OUT_OF_RANGE, 1009]);
});

test("every delivery to a WebSocket counts against the receiving address's transfer limit", { skip }, async (t) => {
  const { url, victim } = await start(t, multiplyDelivery, { CONCLAVE_RATE_TRANSFER: "2000/86400" });
  const { delivered } = await whileRateLimited(multiplyDelivery.attack, url, "ended", async (counts) => {
    await victim.act();
    // One stream may end before the others have received their deliveries, so wait for those.
    await until("the deliveries that were paid for", () => counts.delivered > MIB);
  });
  // Without the limit, each publish would cause 10 MB of deliveries. Live delivery and reading each have a 2 MB
  // allowance, and the last pages of a read may exceed it.
  assert.ok(delivered < 12 * MIB, `${delivered} bytes`);
});

test("ten networks in one IPv6 site share a rate limit that is twice that of a single network", { skip }, async (t) => {
  const { url, victim } = await start(t, manyNetworks, { CONCLAVE_RATE_PUBLISH: "3000/86400" });
  const { admitted } = await whileRateLimited(manyNetworks.attack, url, "publish", victim.act);
  assert.equal(admitted, 6);
});
