import assert from "node:assert/strict";
import { test } from "node:test";
import { ConclaveError } from "../../rules/errors.ts";
import { Log } from "../../rules/log/log.ts";
import { EndpointEndReason, tooManyCallsError } from "../../tabs/call_errors.ts";
import { PendingSends } from "./pending_sends.ts";
import { sendOnce } from "./sending.ts";

/**
 * Runs `sendOnce` against a fake client that throws `error` at `step`: either `"store"`, the call that stores the post,
 * or `"wait"`, the call that waits for its certification.
 */
function sendFailingAt(step, error) {
  const call = async (_operation, [, , postId, untilStored]) => {
    if (step === (untilStored ? "store" : "wait")) throw error;
    return { postId };
  };
  const client = { call, log: new Log({}) };
  return sendOnce(client, new PendingSends(client, { canRetire: false }), "agent:bob", "key", "hello", {});
}

test("sendOnce() fails with `delivery-pending` if it is interrupted after storing the post", async () => {
  const closed = new EndpointEndReason(undefined).errorFor("sendOnce", false);
  const retiring = new ConclaveError("certification-unavailable", "this device is being retired", { retryable: true });
  for (const cause of [closed, retiring, tooManyCallsError("sendOnce")]) {
    await assert.rejects(sendFailingAt("wait", cause), { code: "delivery-pending", cause });
    await assert.rejects(sendFailingAt("store", cause), (error) => error === cause);
  }
});

test("sendOnce() rethrows the original error if the stored post can never be certified", async () => {
  const ended = new ConclaveError("certification-unavailable", "the conversation has ended");
  await assert.rejects(sendFailingAt("wait", ended), (error) => error === ended);
});
