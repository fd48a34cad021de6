// When retired devices end a thread, and where it continues.

import assert from "node:assert/strict";
import { test } from "node:test";
import { lacksQuorum, continuationOf } from "../../target/client-package/dist/rules/threads/ending.js";

test("a thread that has begun bears as many retired members as its quorum leaves out, and a new one none", () => {
  const borne = (members, posts) => [0, 1, 2, 3].findLast((retired) => !lacksQuorum(members, retired, posts));
  assert.deepEqual(
    [2, 3, 4, 6, 7].map((members) => borne(members, 1)),
    [0, 0, 1, 1, 2],
  );
  assert.equal(borne(7, 0), 0);
});

test("a group continues with each retired member's newest device that is active and accepted", () => {
  const device = (name, state, isAccepted = true) => ({ agent: `agent:${name}`, user: "user:ann", state, isAccepted });
  const lost = device("lost", "retired");
  const after = (...devices) => continuationOf("agent:own", ["agent:ben", lost.agent], [lost], [lost, ...devices]);
  const unusable = [device("idle", "idle"), device("held", "active", false)];
  assert.equal(after(...unusable), undefined);
  assert.equal(after(device("old", "active"), device("new", "active"), ...unusable), "group:ben,new,own");
  assert.equal(after(device("own", "active")), "agent:ben");
});
