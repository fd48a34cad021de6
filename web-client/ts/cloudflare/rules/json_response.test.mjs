// Tests which HTTP status a caller receives for each agent error.

import assert from "node:assert/strict";
import { test } from "node:test";
import { failureResponse } from "./json_response.ts";
import { ConclaveError } from "../../rules/errors.ts";

test("failureResponse() maps `unauthenticated` to 500 and `closed` to a retryable 503", () => {
  assert.equal(failureResponse(new ConclaveError("unauthenticated", "")).status, 500);
  const { status, body } = failureResponse(new ConclaveError("closed", ""));
  assert.deepEqual([status, body.retryable], [503, true]);
});
