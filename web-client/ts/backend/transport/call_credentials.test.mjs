// Tests which rejections cause a call to be retried with a new token or proof.

import assert from "node:assert/strict";
import { test } from "node:test";
import { AgentProofSource } from "./agent_proof.ts";
import { CallCredentials } from "./call_credentials.ts";
import { CredentialSource } from "./credential.ts";
import { ErrorInfoSchema, StatusSchema } from "./protobuf.ts";
import { CallFailure } from "./status.ts";
import { encode } from "./wire.ts";

function rejection(code, reason = "") {
  const info = { typeUrl: `/${ErrorInfoSchema.typeName}`, value: encode(ErrorInfoSchema, { reason }) };
  return new CallFailure({ code, message: "", isFromServer: true, details: encode(StatusSchema, { details: [info] }) });
}
const TOKEN = rejection("unauthenticated");
const PROOF = rejection("unauthenticated", "AGENT_PROOF_REFUSED");

function numbered(name) {
  let count = 0;
  return () => `${name}${(count += 1)}`;
}

/**
 * Simulates a call that fails with each of `failures` in turn. Returns one line per attempt: the credentials sent,
 * followed by `retry` or the code that ends the call.
 */
async function attempts(failures, credential = numbered("token")) {
  const proofs = new AgentProofSource(async () => "deployment");
  proofs.sign = numbered("proof");
  const credentials = new CallCredentials(new CredentialSource(credential), proofs);
  const lines = [];
  for (const failure of failures) {
    const caller = await credentials.nextCallerIdentity();
    const decision = credentials.onFailure(failure, caller);
    lines.push(`${caller.token} ${caller.proof} ${decision.status?.code ?? decision}`);
  }
  return lines;
}

test("a call is retried once with a new proof and once with a new token", async () => {
  assert.deepEqual(await attempts([PROOF, TOKEN, TOKEN]), [
    "token1 proof1 retry",
    "token1 proof2 retry",
    "token2 proof2 unauthenticated",
  ]);
});

test("a call fails with `unavailable` after its proof is rejected twice", async () => {
  assert.deepEqual(await attempts([PROOF, PROOF]), ["token1 proof1 retry", "token1 proof2 unavailable"]);
});

test("a call is not retried for a rejected fixed token, a retired device or an internal error", async () => {
  assert.deepEqual(await attempts([TOKEN], "fixed"), ["fixed proof1 unauthenticated"]);
  assert.deepEqual(await attempts([rejection("permission-denied", "DEVICE_RETIRED")]), ["token1 proof1 unavailable"]);
  assert.deepEqual(await attempts([rejection("internal")]), ["token1 proof1 internal"]);
});
