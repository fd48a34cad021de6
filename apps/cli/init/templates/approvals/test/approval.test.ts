// Runs the real Worker with empty storage. An endpoint in memory plays the person.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Endpoint } from "@conclave/client";
import { approvals, verifyApproval } from "@conclave/approvals";
import { startApp } from "conclave/testing";

test("the shop asks, the user approves two chairs, and the receipt proves it", {
  timeout: 120_000,
}, async (context) => {
  const app = await startApp();
  context.after(() => app.stop());
  const headers = { cookie: "stand-in-user=dana@example.org" };
  const dana = await Endpoint.open({ url: app.url, store: ":memory:", headers });
  context.after(() => dana.close());

  assert.equal((await app.fetch("/api/orders?id=order-1", { method: "POST", headers })).status, 202);
  const request = await approvals(dana, { from: ["agent:shop"] }).next();
  await request.approve({ edit: { quantity: 2 } });

  // This throws unless the receipt says all that is expected.
  await verifyApproval(await request.receipt(), {
    registryKey: await dana.registryKey(),
    expect: {
      asker: "agent:shop",
      to: "user:dana@example.org",
      key: "order-1",
      outcome: "edited",
      input: { supplier: "Oak & Iron", quantity: 2 },
      files: [await request.files[0].blob()],
    },
  });
});
