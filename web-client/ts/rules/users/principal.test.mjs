// Tests which agent cards belong to a user.

import assert from "node:assert/strict";
import { test } from "node:test";
import { isDevice, isDeviceOf, computePrincipalId } from "./principal.ts";

// The same test vectors as in `crates/crypto/src/user.rs`.
const DANA = {
  agent: "agent:u-aaaqeayeaudaocajbifqydiob4",
  agentId: "agt_AAECAwQFBgcICQoLDA0ODw",
  principalId: "prn_noeWwEfwqCxgsLPcNcukpw",
  issuedAt: "2026-10-01T00:00:00Z",
};
const OTHER = { ...DANA, agent: "agent:u-77777777777777777777777774", agentId: "agt______________________w" };

test("isDeviceOf() requires a matching principal id and a name derived from the agent id", async () => {
  assert.equal(await computePrincipalId("dana@example.org"), DANA.principalId);
  assert.ok(isDevice(OTHER) && (await isDeviceOf(DANA, "dana@example.org")));
  assert.equal(await isDeviceOf(DANA, "Dana@example.org"), false);
  for (const agent of ["agent:dana", OTHER.agent])
    assert.equal(await isDeviceOf({ ...DANA, agent }, "dana@example.org"), false);
});
