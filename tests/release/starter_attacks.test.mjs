// Attacks the memory of the packed starter under `wrangler dev`, where no gateway protects it. The diagnostics are the figures of
// decision 0047. There is no delayed link, because the times are those of the server.

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import * as promiseUploads from "../support/attacks/promise_uploads.mjs";
import * as watchHealth from "../support/attacks/watch_health.mjs";
import { groupMessageOf } from "../support/envelopes.mjs";
import { PUBLISH, bodyOf, call } from "../support/flood.mjs";
import { send } from "../support/machine.mjs";
import { RELEASE, UserMachine } from "../support/release.mjs";
import { until } from "../support/until.mjs";
import { Starter, cookieOf } from "./starter_fixture.mjs";

const skip = process.platform !== "linux" && "needs several loopback addresses";
/** The health streams that a process serves, without its reserve. */
const WATCH_SLOTS = 256;
const machine = new UserMachine();
const starter = new Starter(machine);
let device;

before(async () => {
  await machine.unpack("conclave").run(0, "init", "app", "--template", "approvals", "--from", RELEASE, "--no-install");
  machine.folder = machine.file("app");
  const { build, assets, ...config } = JSON.parse(machine.read("wrangler.jsonc").replace(/^ *\/\/.*$/gm, ""));
  machine.write("wrangler.jsonc", JSON.stringify(config));
  await starter.start();
  // The first order registers the shop.
  await starter.order("chairs");
  device = await starter.device();
  await device.run(send, ["agent:shop", "Hello"]);
});
after(() => machine.stop());

/** Publishes 500 KB as an honest user, and posts to the shop. A post is certified only after the shop has received it. */
async function assertServed(t) {
  const { url } = starter;
  const publish = bodyOf("PublishRequest", { envelopes: [groupMessageOf(500_000)] });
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
      device.run(send, ["agent:shop", "Are you there?"]).then(() => "ok"),
    ),
  ];
  assert.deepEqual(outcomes, ["ok", "ok"]);
}

test("three logins that begin 81 uploads and send 16 KB stop nobody", async (t) => {
  const logins = ["eve", "mallory", "trudy"].map((name) => ({ headers: cookieOf(`${name}@example.org`) }));
  t.diagnostic(JSON.stringify(await promiseUploads.attack({ url: starter.url, cut: t.signal }, logins)));
  await assertServed(t);
});

test("strangers that open all the health streams they can take nothing from a user", { skip }, async (t) => {
  const open = await watchHealth.attack({ url: starter.url, cut: t.signal });
  t.diagnostic(`${open} streams are open`);
  await assertServed(t);
  assert.ok(open >= WATCH_SLOTS, "the attack has taken every slot");
});
