import assert from "node:assert/strict";
import { test } from "node:test";
import { canAcceptUnasked } from "./expected_invitation.ts";

const VIEW = { invitation: {}, members: [{ device: "ok" }, { device: "ok" }], isBlocked: false, isHidden: false };
const WARNINGS = { changedKeys: [], isReadOnly: false };

test("an invitation from members in good standing is accepted without asking", () => {
  assert.equal(canAcceptUnasked(VIEW, WARNINGS), true);
});

for (const [reason, view, warnings] of [
  ["there is no invitation", { invitation: undefined }],
  ["the user has blocked a member", { isBlocked: true }],
  ["the user has hidden the group", { isHidden: true }],
  ...["unaccepted", "retired", "suspended"].map((device) => [
    `one device is ${device}`,
    { members: [{ device: "ok" }, { device }] },
  ]),
  ["a member's key has changed", {}, { changedKeys: ["agent:ben"] }],
  ["the store is read-only", {}, { isReadOnly: true }],
])
  test(`nothing is accepted if ${reason}`, () => {
    assert.equal(canAcceptUnasked({ ...VIEW, ...view }, { ...WARNINGS, ...warnings }), false);
  });
