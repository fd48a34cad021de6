// Tests who a post is attributed to, and whether its device passes the check.

import assert from "node:assert/strict";
import { test } from "node:test";
import { checkAuthor, isProvisional } from "./author_check.ts";

const AUTHOR = "agent:laptop";
const DANA = "user:dana";
const device = (state, isAccepted = true) => ({ kind: "device", user: DANA, device: { state, isAccepted } });

test("checkAuthor() flags devices that are retired or not yet accepted", () => {
  for (const [author, from, check] of [
    [device("active"), DANA, "ok"],
    [device("idle"), DANA, "ok"],
    [device("retired"), DANA, "retired"],
    [device("retired", false), DANA, "retired"],
    [device("active", false), DANA, "unaccepted"],
    [{ kind: "device", user: DANA, device: undefined }, DANA, "unaccepted"],
    [{ kind: "cleared", user: DANA }, DANA, "ok"],
    [{ kind: "unknown", requiresAcceptance: false }, AUTHOR, "ok"],
    [{ kind: "unknown", requiresAcceptance: true }, AUTHOR, "unaccepted"],
  ])
    assert.deepEqual(checkAuthor({ author: AUTHOR }, author), { from, device: check });
});

for (const [who, author, check] of [
  ["a suspended device", device("suspended"), "suspended"],
  ["a device of an erased user", { kind: "erased" }, "retired"],
  ["a suspended agent", { kind: "program", isSuspended: true }, "suspended"],
  ["any other agent", { kind: "program" }, "ok"],
])
  test(`a post by ${who} is judged as ${check}`, () => {
    assert.equal(checkAuthor({ author: AUTHOR }, author).device, check);
  });

for (const [situation, author] of [
  ["the Registry is unreachable", { kind: "program", isUnreachable: true }],
  ["the author could not be looked up", { kind: "unknown", requiresAcceptance: false }],
  ["the list of devices is outdated", { ...device("active"), isStale: true }],
])
  test(`a judgement is provisional if ${situation}`, () => {
    assert.equal(isProvisional(author), true);
  });

test("a judgement that is based on a fresh list of devices is not provisional", () => {
  assert.equal(isProvisional(device("active")), false);
});
