// Runs memory exhaustion attacks against the packed starter app under `wrangler dev`, where no gateway protects it. The
// diagnostics report what each attack costs (decision 0047). No network latency is added, because the timings measure
// the server.

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { Endpoint } from "../../target/client-package/dist/node.js";
import * as promiseUploads from "../support/attacks/promise_uploads.mjs";
import * as watchHealth from "../support/attacks/watch_health.mjs";
import { groupMessageOfSize } from "../support/envelopes.mjs";
import { PUBLISH, encodeBody, call } from "../support/flood.mjs";
import { UserMachine, waitUntilServing } from "../support/release.mjs";
import { until } from "../support/until.mjs";

const skip = process.platform !== "linux" && "needs several loopback addresses";
/** The number of health streams that one process serves, excluding its reserved slots. */
const WATCH_SLOTS = 256;
const machine = new UserMachine();
let url, device, assistant;

const cookieOf = (user) => ({ cookie: `stand-in-user=${user}` });

before(async () => {
  await machine.initStarter();
  const { build, assets, ...config } = JSON.parse(machine.read("wrangler.jsonc").replace(/^ *\/\/.*$/gm, ""));
  machine.write("wrangler.jsonc", JSON.stringify(config));
  const origin = await waitUntilServing(
    machine.shell("node_modules/.bin/wrangler dev --ip 127.0.0.1 --port 0 --inspector-port 0"),
  );
  url = `${origin}/conclave`;
  const headers = cookieOf("dana@example.org");
  assistant = await (await fetch(`${origin}/api/assistant`, { method: "POST", headers })).json();
  device = await Endpoint.open({ url, store: ":memory:", headers });
  await device.send(assistant, "Hello");
});
after(async () => {
  await device?.close();
  await machine.stop();
});

/**
 * Asserts that legitimate users are still served, by publishing 500 KB and posting to the assistant. A post is
 * certified only after the assistant has received it.
 */
async function assertServed(t) {
  const publish = encodeBody("PublishRequest", { envelopes: [groupMessageOfSize(500_000)] });
  const timed = async (what, work) => {
    const start = performance.now();
    let outcome;
    work.then(
      (result) => (outcome = result),
      (error) => (outcome = String(error)),
    );
    await until(what, () => outcome).catch(() => (outcome = "no answer"));
    t.diagnostic(`${what}: ${outcome} after ${Math.round(performance.now() - start)} ms`);
    return outcome;
  };
  const outcomes = [
    await timed("a publish of 500 KB", call({ url, headers: cookieOf("kim@example.org") }, url + PUBLISH, publish)),
    await timed(
      "a post",
      device.send(assistant, "Are you there?").then(() => "ok"),
    ),
  ];
  assert.deepEqual(outcomes, ["ok", "ok"]);
}

test("other users are still served while three logins stall 81 uploads after sending 16 KB", async (t) => {
  const logins = ["eve", "mallory", "trudy"].map((name) => ({ headers: cookieOf(`${name}@example.org`) }));
  t.diagnostic(JSON.stringify(await promiseUploads.attack({ url, cut: t.signal }, logins)));
  await assertServed(t);
});

test("users are still served while anonymous callers occupy every health stream slot", { skip }, async (t) => {
  const open = await watchHealth.attack({ url, cut: t.signal });
  t.diagnostic(`${open} streams are open`);
  await assertServed(t);
  assert.ok(open >= WATCH_SLOTS, "the attack has taken every slot");
});
