// Tests the status label that an item in the conversation list shows instead of its time.

import assert from "node:assert/strict";
import { test } from "node:test";
import { summaryStatus } from "./list_item_status.ts";

test("summaryStatus() gives `statusUnsent` priority over other statuses", () => {
  assert.equal(summaryStatus({ isEnded: true }, { hasUnsent: true, isEarlier: true, needsYou: true }), "statusUnsent");
});
