// A liar adds harmless doubts to a file, to hide a grave one.

import assert from "node:assert/strict";
import { test } from "node:test";
import { withContext } from "../rules/content/context.ts";
import { reportText } from "./text.ts";
import { explainExport } from "./wording.ts";

const TIME = "2026-10-21T12:00:00Z";
const members = ["ann", "ben"].map((name) => ({
  agent: `agent:${name}`,
  agentId: `agt_${name}`,
  principalId: `prn_${name}`,
  issuedAt: TIME,
}));
const hash = (number) => `pit_${String(number).padStart(43, "0")}`;
const wordOf = (name, posts, unfinished = 0) => ({
  agent: `agent:${name}`,
  posts,
  time: TIME,
  pending: { unfinished },
});
const shownOthersOf = (name) => ({ announced: { posts: { [`agent:${name}`]: 1 }, digest: "0".repeat(64) } });

/** Each post is its author, its text and its context. The file is green unless those or `change` spoil it. */
function report(posts, change) {
  const result = {
    verified: true,
    fromFirstPost: true,
    existedBefore: TIME,
    members,
    anchors: [],
    states: members.map(({ agent }) => ({ agent, state: "active" })),
    complete: ["ben", "ann"].map((name) => wordOf(name, posts.length)),
    posts: posts.map(([author, text, context], position) => ({
      position,
      hash: hash(position + 1),
      author: `agent:${author}`,
      content: withContext(text, { at: Date.parse(TIME), after: null, ...context }),
      actionSigners: members,
      durabilitySigners: members,
    })),
    ...change,
  };
  return explainExport(result, true);
}

const OFFER = ["ben", "I offer 3 million"];
const CYRILLIC = ["ben", "I \u043effer 3 million"];
const CHEATED = ["ann", "Yes", shownOthersOf("ben")];
const BEN_RETIRED = { states: [{ agent: "agent:ben", state: "retired", since: TIME }] };

test("a missing end comes first, whatever else its exporter adds", () => {
  for (const [posts, change] of [
    [[CYRILLIC]],
    [[OFFER, ["ann", "Hello"]]],
    [[OFFER], BEN_RETIRED],
    [[OFFER], { complete: [wordOf("ben", 1, 1)] }],
  ]) {
    const { headline, findings } = report(posts, { complete: [wordOf("ben", posts.length)], ...change });
    assert.match(headline, /, but ann has not confirmed that none follows, and /);
    assert.equal(findings[0].topic, "completeness");
  }
});

test("the headline names a replaced offer, also if the liar withholds his confirmation and signs out", () => {
  const { headline } = report([OFFER, ["ann", "Hello"], CHEATED], { complete: [wordOf("ann", 3)], ...BEN_RETIRED });
  assert.match(headline, /none follows.*shown other messages.*retired.*written without seeing/);
});

test("a reply with `otherPosts` may only have skipped older posts, and the report claims no more", () => {
  const { headline, messages } = report([OFFER, ["ann", "Yes", { after: hash(1), otherPosts: true }]]);
  for (const text of [headline, messages[1].marks[0].text]) assert.match(text, /shown other messages.* or only some/);
});

for (const [name, noise] of Object.entries({
  "look-alike letters": [...CYRILLIC, { after: hash(1) }],
  crossings: OFFER,
  "false claims of his own": [...OFFER, shownOthersOf("ann")],
})) {
  test(`a dozen ${name} do not push a cheated yes out of the terminal or the finding`, () => {
    const explained = report([["ann", "Hello"], ...Array(12).fill(noise), CHEATED]);
    const { answer, details } = explained.findings.find(({ topic }) => topic === "order");
    assert.match(answer, /\b14\b/);
    assert.match(details.join("\n"), /^Message 14: ann was shown other messages/m);
    assert.match(reportText(explained), /^Message 14, from ann:\n {2}\| Yes/m);
    assert.match(reportText(explained), /^Also marked, and not shown here: messages 11, 12, 13\.$/m);
  });
}

test("the terminal begins with the gravest message, and says that an author was retired", () => {
  const [, first, second] = reportText(report([CYRILLIC, CHEATED], BEN_RETIRED)).split("\n\n");
  assert.match(first, /^Message 2, from ann:/);
  assert.doesNotMatch(first, /retired/);
  assert.match(second, /^Message 1, from ben:.*retired or suspended/s);
});
