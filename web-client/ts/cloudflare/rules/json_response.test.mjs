// Tests which HTTP status a caller receives for each agent error.

import assert from "node:assert/strict";
import { test } from "node:test";
import { failureResponse } from "./json_response.ts";
import { ConclaveError } from "../../rules/errors.ts";

test("a refusal of the agent's own credential is not blamed on the caller, and a closed agent is worth another call", () => {
  assert.equal(failureResponse(new ConclaveError("unauthenticated", "")).status, 500);
  const { status, body } = failureResponse(new ConclaveError("closed", ""));
  assert.deepEqual([status, body.retryable], [503, true]);
});
