// Tests that a report claims only what the file proves about the members without a post.

import assert from "node:assert/strict";
import { test } from "node:test";
import { groupSilentMembers } from "./silent_members.ts";

test("silent members are grouped by how far their counted signatures reach", () => {
  const laptop = { agent: "agent:laptop", user: "user:ann" };
  const phone = { agent: "agent:phone", user: "user:ann" };
  const [early, retired] = ["early", "retired"].map((name) => ({ agent: `agent:${name}` }));
  const members = [laptop, phone, early, retired];
  const postOf = (position, actionSigners) => ({
    position,
    author: laptop.agent,
    actionSigners,
    durabilitySigners: [],
  });
  const groups = groupSilentMembers({
    signaturesValid: true,
    members,
    posts: [postOf(0, members), postOf(1, [laptop, phone, retired])],
    states: [{ agent: retired.agent, state: "retired" }],
    anchors: [],
    coverage: [],
    completeness: [],
  });
  assert.deepEqual(Object.fromEntries(groups), {
    "Signed but wrote nothing in this file": [phone],
    "Signed up to message 1 but wrote nothing in this file": [early],
    "Wrote nothing in this file, and not proven to have signed it": [retired],
  });
});
