// The reader behind `Endpoint.inbox`, against a scripted owner.

import assert from "node:assert/strict";
import { test } from "node:test";
import { readInbox } from "../../target/client-package/dist/endpoint/posts/inbox.js";

test("a reader that follows the inbox lets an ending owner finish its other work", async () => {
  let [calls, hasEnded] = [0, false];
  setImmediate(() => (hasEnded = true));
  const call = async () => {
    if (hasEnded) throw new Error("closed");
    assert.ok((calls += 1) < 100_000, "the reader starves every other task");
  };
  await assert.rejects(readInbox({ call }, { follow: true }).next(), { message: "closed" });
});
