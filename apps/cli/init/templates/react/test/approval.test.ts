// Runs the real Worker with empty storage. An endpoint in memory plays the person.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Endpoint } from "@conclave/client";
import { approvals, verifyApproval } from "@conclave/client/app";
import { startApp } from "conclave/testing";

test("the shop asks, the user approves, and the receipt proves it", { timeout: 120_000 }, async (context) => {
  const app = await startApp();
  context.after(() => app.stop());
  const headers = { cookie: "stand-in-user=dana@example.org" };
  const dana = await Endpoint.open({ url: app.url, store: ":memory:", headers });
  context.after(() => dana.close());

  await app.fetch("/api/orders", { method: "POST", headers });
  const request = await approvals(dana, { from: ["agent:shop"] }).next();
  await request.approve();

  const { decision, asker, by, filesMatch } = await verifyApproval(await request.receipt(), {
    registryKey: await dana.registryKey(),
    files: [await request.files[0].blob()],
  });
  assert.deepEqual(
    { decision, asker, by, filesMatch },
    { decision: "approved", asker: "agent:shop", by: "user:dana@example.org", filesMatch: true },
  );
});
