// An outcome must reach a device also after the daily budget for that party is used up.

import assert from "node:assert/strict";
import { test } from "node:test";
import { PostBudget } from "./post_budget.ts";
import { ReplyBudget } from "../../../../web-client/ts/app/cloudflare/reply_budget.ts";
import { REPLY_BYTES } from "../../../../web-client/ts/app/cloudflare/rules/reply_budget.ts";

test("a budget that is used up still pays for outcomes, but not without end", (t) => {
  t.mock.timers.enable({ apis: ["Date"], now: 0 });
  const allows = (bytes, kind, isOwn = false) =>
    new PostBudget(new ReplyBudget({ kv: { get: () => ({ day: 0, bytes }) } }, "agent:shop")).allows(
      isOwn ? "agent:shop" : "user:dana",
      kind,
    );
  const { party, own } = REPLY_BYTES;
  assert.deepEqual(
    [allows(party - 1, "request"), allows(party, "request"), allows(party, "message")],
    [true, false, false],
  );
  assert.deepEqual([allows(party, "outcome"), allows(2 * party, "outcome")], [true, false]);
  assert.deepEqual([allows(own - 1, "request", true), allows(own, "request", true)], [true, false]);
});
