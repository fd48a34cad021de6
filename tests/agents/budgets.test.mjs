// Tests how an endpoint reports that the deployment has rejected its posts because a budget is exhausted.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Machine } from "../support/machine.mjs";
import { until } from "../support/until.mjs";

test("every process of an agent reports the exhausted budget that is blocking its post", async (t) => {
  const machine = new Machine();
  t.after(() => machine.stop());
  await machine.start({ CONCLAVE_BUDGET_MIB: "1" });
  const [owner] = await Promise.all([machine.member("alice"), machine.member("bob")]);
  const attached = await machine.member("alice");
  void owner.run(async (endpoint) => {
    for (;;) await endpoint.send("agent:bob", "x".repeat(32_000));
  });
  // Both agents share one IP address. If Bob hits the limit first, Alice hits it when she proposes her post again.
  const limit = await until("a limit", () => attached.run((endpoint) => endpoint.state.limits[0]));
  assert.match(limit.category, /storage$/);
  assert.ok(limit.retryAt > Date.now());

  const [listed] = (await machine.command("alice", "status")).limits;
  assert.match(listed.problem, /limit "\w*storage"/);
  const sender = machine.startCommand("alice", ["send", "bob", "more", "--timeout", "0"]);
  assert.equal(await sender.ended, 3);
  for (const told of [JSON.parse(sender.lines[0]).problem, sender.stderr]) assert.match(told, /limit "\w*storage"/);
});
