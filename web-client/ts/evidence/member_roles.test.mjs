// Tests that a report claims only what the file proves about each member.

import assert from "node:assert/strict";
import { test } from "node:test";
import { groupMembersByRole } from "./member_roles.ts";

const laptop = { agent: "agent:laptop", user: "user:ann" };
const phone = { agent: "agent:phone", user: "user:ann" };
const [early, retired] = ["early", "retired"].map((name) => ({ agent: `agent:${name}` }));
const members = [phone, early, retired, laptop];

/** Returns the groups for a file with these posts. Each post is a list of its signers, starting with its author. */
function groupsOf(...posts) {
  const groups = groupMembersByRole({
    signaturesValid: true,
    members,
    posts: posts.map((actionSigners, position) => ({
      position,
      author: actionSigners[0].agent,
      actionSigners,
      durabilitySigners: [],
    })),
    states: [{ agent: retired.agent, state: "retired" }],
    anchors: [],
    coverage: [],
    completeness: [],
  });
  return [...groups];
}

test("silent members follow the authors, grouped by how far their counted signatures reach", () => {
  assert.deepEqual(groupsOf([laptop, phone, early, retired], [laptop, phone, retired]), [
    ["Wrote", [laptop]],
    ["Signed but wrote nothing in this file", [phone]],
    ["Signed up to message 1 but wrote nothing in this file", [early]],
    ["Wrote nothing in this file, and not proven to have signed it", [retired]],
  ]);
});

test("an author whose counted signatures do not reach the last message is set apart", () => {
  assert.deepEqual(groupsOf([early, laptop, phone, retired], [retired, laptop, phone], [laptop, phone, retired]), [
    ["Wrote, but not proven to have signed after message 1", [early]],
    ["Named as an author, but not proven to have signed", [retired]],
    ["Wrote", [laptop]],
    ["Signed but wrote nothing in this file", [phone]],
  ]);
});
