// Tests what a report says about the signers' states (such as active or retired), which the Registry signs in a file's
// timestamp.

import assert from "node:assert/strict";
import { test } from "node:test";
import { signerStates } from "../rules/evidence/signer_states.ts";
import { signerStatesFinding } from "./signer_states.ts";

const TIME = "2027-01-02T03:04:05Z";
const ACTIVE = { state: "active", since: null };
const members = ["ann", "bob"].map((name) => ({ agent: `agent:${name}`, agentId: name }));

/** Returns the finding for a file with a post by each member, which the checkpoints cover for the `covered` members. */
const findingFor = (states, covered = []) =>
  signerStatesFinding({
    signaturesValid: true,
    members,
    existedBefore: TIME,
    states: signerStates(members, { states, time: TIME }),
    posts: members.map(({ agent }) => ({ author: agent })),
    coverage: members.map(() => ({ signers: covered })),
  })[0];

test("the report fully confirms the signers if all are active, whatever the state of non-signers", () => {
  assert.equal(findingFor({ ann: ACTIVE, bob: ACTIVE, eve: { state: "retired", since: TIME } }).support, "full");
});

test("the signer finding names a signer that is not active and gives the reason", () => {
  for (const [bob, reason] of [
    [{ state: "retired", since: TIME }, /device of bob was retired on 2 January 2027/],
    [{ state: "suspended", since: null }, /had suspended bob/],
    [{ state: "unknown", since: null }, /did not list bob/],
    [undefined, /does not say whether bob/],
  ]) {
    const { support, answer, details } = findingFor({ ann: ACTIVE, bob });
    assert.equal(support, "none");
    assert.match(answer, /^Not proven for bob/);
    assert.match(details[1], reason);
  }
});

test("a signer that is no longer active is no warning if its posts are covered, unless the timestamp omits it", () => {
  const concernsFor = (bob, covered) => findingFor({ ann: ACTIVE, bob }, [covered]).concerns;
  for (const bob of [
    { state: "retired", since: TIME },
    { state: "suspended", since: null },
    { state: "unknown", since: null },
  ]) {
    assert.deepEqual(concernsFor(bob, "agent:bob"), ["open-end"]);
    assert.deepEqual(concernsFor(bob, "agent:ann"), ["inactive-signer"]);
  }
  assert.deepEqual(concernsFor(undefined, "agent:bob"), ["inactive-signer"]);
});

test("a malformed signer state is treated as missing instead of throwing", () => {
  const retired = [null, 5, "soon", "2027-02-30T00:00:00Z"].map((since) => ({ state: "retired", since }));
  for (const bob of [null, "active", { ...ACTIVE, state: "fine" }, { ...ACTIVE, since: TIME }, ...retired])
    assert.match(findingFor({ ann: ACTIVE, bob }).details[1], /does not say whether bob/);
  for (const states of [null, [], {}]) assert.equal(findingFor(states).answer, "Not proven for ann and bob");
});
