import assert from "node:assert/strict";
import { test } from "node:test";
import { findWitnesses, membersCausingWait } from "./witnesses.ts";

const DEVICE = `u-${"a".repeat(26)}`;
const GROUP = `group:one,own,two,${DEVICE}`;
const WITNESSES = ["agent:one", "agent:two"];
const witnessesIn = (listed, address = GROUP) => findWitnesses(listed, address, "agent:own");

test("only the members that the app lists are witnesses", () => {
  assert.deepEqual(witnessesIn(["agent:two"]), ["agent:two"]);
});

for (const [who, agent] of Object.entries({
  "a device": `agent:${DEVICE}`,
  "the local agent": "agent:own",
  "an agent that is not a member": "agent:other",
}))
  test(`${who} is not a witness, even if it is listed`, () => {
    assert.deepEqual(witnessesIn([...WITNESSES, agent]), WITNESSES);
  });

test("there are no witnesses without an address, or if the list is not an array", () => {
  assert.deepEqual(witnessesIn(WITNESSES, null), []);
  assert.deepEqual(witnessesIn("agent:one"), []);
});

test("a wait is attributed to the people if they are indispensable", () => {
  assert.deepEqual(membersCausingWait(["user:ben", ...WITNESSES], WITNESSES, 3), ["user:ben"]);
});

test("a wait is attributed to the people if they can end it alone", () => {
  assert.deepEqual(membersCausingWait(["user:ben", "agent:one"], WITNESSES, 1), ["user:ben"]);
});

test("a wait is attributed to the awaited witnesses if they can end it and the people cannot", () => {
  assert.deepEqual(membersCausingWait(["user:ben", ...WITNESSES], WITNESSES, 2), WITNESSES);
  assert.deepEqual(membersCausingWait(["agent:two"], WITNESSES, 1), ["agent:two"]);
});
