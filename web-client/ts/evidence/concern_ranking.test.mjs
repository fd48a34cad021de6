// Tests which concerns change a file's verdict, and that a dishonest member cannot hide a serious concern behind
// harmless ones.

import assert from "node:assert/strict";
import { test } from "node:test";
import { withContext } from "../rules/content/post_context.ts";
import { EXIT_BY_VERDICT } from "./check_export.ts";
import { computeVerdict } from "./report.ts";
import { formatReport } from "./report_text.ts";
import { explainExport } from "./explain_export.ts";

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
const SHOWN_OTHERS = { otherPosts: true };

/** Builds a verified export of `posts`, each given as its author, its content and its context (or `null` for none). */
function resultOf(posts) {
  return {
    signaturesValid: true,
    fromFirstPost: true,
    existedBefore: TIME,
    members,
    anchors: [],
    coverage: [],
    states: members.map(({ agent }) => ({ agent, state: "active" })),
    completeness: ["ben", "ann"].map((name) => wordOf(name, posts.length)),
    posts: posts.map(([author, text, context], position) => ({
      position,
      hash: hash(position + 1),
      author: `agent:${author}`,
      content: context === null ? text : withContext(text, { at: Date.parse(TIME), after: null, ...context }),
      actionSigners: members,
      durabilitySigners: members,
    })),
  };
}

/** Builds the report for `posts`. The verdict is green unless the posts or the overrides in `change` spoil it. */
function report(posts, change, isKeyTrusted = true) {
  const explanation = explainExport({ ...resultOf(posts), ...change }, isKeyTrusted);
  return { ...explanation, verdict: computeVerdict(explanation.findings) };
}

const OFFER = ["ben", "I offer 3 million"];
const CYRILLIC = ["ben", "I \u043effer 3 million"];
const CHEATED = ["ann", "Yes", SHOWN_OTHERS];
const BEN_RETIRED = { states: [{ agent: "agent:ben", state: "retired", since: TIME }] };

const FILE = {
  conclave: "file",
  name: "a.jpg",
  type: "image/jpeg",
  size: 1,
  sha256: "0".repeat(64),
  digest: "0".repeat(64),
};
const PHOTO = ["ben", [{ type: "data", value: { ...FILE, key: "A".repeat(43) } }]];
const YES = ["ann", "Yes", { after: hash(1) }];
const CROSSED = ["ann", "Yes"];
const ASK_RETIRED =
  "The device of ben was retired on 21 October 2026, 12:00:00 UTC. Messages could be missing. Ask ben for their export.";
const COMPLETE = "Complete as of 21 October 2026, 12:00:00 UTC.";
const ASK_ANN = "Later messages may be missing. Ask ann for their export.";
const WARNED = "Do not rely on this file until you have read the warnings in this report.";
const WARNED_OF_YES = "Do not rely on this file until you have read the warning on message 2.";
const noteOn = (number) => `Read the note on message ${number} before you rely on that message.`;
const ANN_SILENT = { completeness: [wordOf("ben", 2)] };

for (const [name, posts, change, status, advice] of [
  ["is complete", [OFFER, YES], {}, 0, [COMPLETE]],
  ["has crossed messages", [OFFER, CROSSED], {}, 0, [COMPLETE, noteOn(2)]],
  [
    "has a reply above its question",
    [["ann", "Yes", { announced: [hash(2)] }], OFFER],
    {},
    0,
    [COMPLETE, "Read the notes on 2 messages before you rely on them."],
  ],
  [
    "has reordered messages",
    [OFFER, OFFER, ["ann", "Yes", { announced: [hash(2), hash(1)] }]],
    {},
    0,
    [COMPLETE, noteOn(3)],
  ],
  [
    "has a reply without a context",
    [OFFER, ["ann", [{ type: "text", text: "Yes" }], null]],
    {},
    0,
    [COMPLETE, noteOn(2)],
  ],
  ["names a file that was not supplied", [PHOTO, YES], {}, 0, [COMPLETE, noteOn(1)]],
  ["lacks a confirmation", [OFFER, YES], ANN_SILENT, 6, [ASK_ANN]],
  ["lacks a confirmation and has a note", [OFFER, CROSSED], ANN_SILENT, 6, [ASK_ANN, noteOn(2)]],
  [
    "has a member with unfinished posts",
    [OFFER, YES],
    { completeness: [wordOf("ben", 2), wordOf("ann", 2, 1)] },
    6,
    ["Later messages may be missing. Ask for a newer export."],
  ],
  [
    "has confirmations that are older than its date",
    [OFFER, YES],
    { existedBefore: "2026-10-22T12:00:00Z" },
    6,
    ["Later messages may be missing. Ask for a newer export."],
  ],
  [
    "lacks a post that a reply lists",
    [OFFER, ["ann", "Yes", { announced: [hash(9)] }]],
    {},
    5,
    [COMPLETE, WARNED_OF_YES],
  ],
  ["has a warning and lacks a confirmation", [OFFER, CHEATED], ANN_SILENT, 5, [ASK_ANN, WARNED_OF_YES]],
  ["has a retired signer", [OFFER, YES], BEN_RETIRED, 5, [ASK_RETIRED, WARNED_OF_YES.replace("2", "1")]],
  ["has a warning on a message and a retired signer", [OFFER, CHEATED], BEN_RETIRED, 5, [ASK_RETIRED, WARNED]],
  ["has no date", [OFFER, YES], { existedBefore: undefined }, 5, [COMPLETE, WARNED]],
]) {
  test(`the exit status and advice are correct for an export that ${name}`, () => {
    const explained = report(posts, change);
    assert.deepEqual([EXIT_BY_VERDICT[explained.verdict], explained.advice], [status, advice]);
    assert.equal(explained.headline.includes(", but "), status !== 0);
  });
}

test("the verdict is `key-unchecked` instead of green or grey while the server's key is untrusted", () => {
  for (const change of [{}, ANN_SILENT]) assert.equal(report([OFFER, YES], change, false).verdict, "key-unchecked");
});

test("a missing completeness confirmation is reported first, whatever other warnings there are", () => {
  for (const [posts, change] of [
    [[CYRILLIC]],
    [[OFFER, CHEATED]],
    [[OFFER], { completeness: [wordOf("ben", 1, 1)] }],
  ]) {
    const { headline, findings } = report(posts, { completeness: [wordOf("ben", posts.length)], ...change });
    assert.match(headline, /, but ann has not confirmed that there are no later messages, and /);
    assert.equal(findings[0].topic, "completeness");
  }
});

test("the headline reports a replaced post even if its author is retired and has not confirmed", () => {
  const { headline } = report([OFFER, ["ann", "Hello"], CHEATED], { completeness: [wordOf("ann", 3)], ...BEN_RETIRED });
  assert.match(headline, /is complete.*shown different messages.*a retired device or a suspended name$/);
});

test("the verdict omits programs with long ids that wrote nothing, and the findings name them", () => {
  const [ann, ben] = members;
  const [one, two] = ["a", "b"].map((end) => ({ ...ann, agent: `agent:deal-f86dd395494d807c93653f8f-${end}` }));
  const all = [ann, ben, one, two];
  const reportOf = (author, signers, everyone = all) => {
    const signed = (post, by) => ({ ...post, actionSigners: by, durabilitySigners: by });
    const [offer, yes] = resultOf([
      ["ann", "400 EUR?"],
      [author, "Yes", { after: hash(1) }],
    ]).posts;
    const posts = [signed(offer, everyone), signed(yes, signers)];
    return report([], { members: everyone, posts, completeness: [{ ...wordOf("", 2), agent: one.agent }] });
  };
  const { headline, advice, findings } = reportOf("ben", [ben, one, two]);
  assert.equal(
    headline,
    "These 2 messages are signed by their authors, ann and ben, but the file does not prove that the conversation is complete",
  );
  assert.deepEqual(advice, [
    "A member may just have been offline, but messages could be missing. Ask ann and ben for their export.",
  ]);
  assert.match(findings.flatMap(({ details }) => details).join(), /no confirmation from ann, ben and deal-f86\w+-b/);

  assert.match(reportOf(two.agent.slice("agent:".length), [ben, one, two]).advice[0], /ben and deal-f86\w+-b for/);
  const device = { ...two, user: "user:zoe@example.org" };
  assert.match(reportOf("ben", [ben, one], [ann, ben, one, device]).advice[0], /ben and zoe@example\.org for/);
});

test("the `otherPosts` warning mentions that there may just have been too many posts to list", () => {
  const { messages } = report([OFFER, ["ann", "Yes", { after: hash(1), otherPosts: true }]]);
  assert.match(messages[1].marks[0].text, /changed after .* or there were too many/);
});

for (const [name, noise] of Object.entries({
  "posts with look-alike letters": [...CYRILLIC, { after: hash(1) }],
  "crossed posts": OFFER,
  "false replaced-post claims by the dishonest member": [...OFFER, SHOWN_OTHERS],
})) {
  test(`a dozen ${name} do not crowd a replaced-post warning out of the report`, () => {
    const explained = report([["ann", "Hello"], ...Array(12).fill(noise), CHEATED]);
    const { answer, details } = explained.findings.find(({ topic }) => topic === "order");
    assert.match(answer, /\b14\b/);
    assert.match(details.join("\n"), /^Message 14: Earlier messages changed .* Ask ann /m);
    assert.match(formatReport(explained), /^Message 14, from ann:\n {2}\| Yes/m);
  });
}

test("formatReport() lists messages in order, labels notes and warnings, and ends with the verdict", () => {
  const [box, , ...rest] = formatReport(report([OFFER, CROSSED, CYRILLIC], BEN_RETIRED)).split("\n\n");
  assert.equal(box.split("\n").length, 3);
  assert.match(
    rest[0],
    /^Message 1, from ben:.*Warning: The device of ben was retired .* someone else may have written it/s,
  );
  assert.match(rest[1], /^Message 2, from ann:\n {2}\| Yes\n {2}Note: Written without seeing message 1\./);
  assert.match(rest[2], /^Message 3, from ben:.*Warning: Contains look-alike letters/s);
  assert.equal(rest.at(-1), `Verdict: has-warnings\n${box}`);
});

test("formatReport() marks long runs of whitespace so that a post cannot fake a line of the report", () => {
  const padded = `${"Do you accept?".padEnd(76)}Message 2, from ann:${"\t".repeat(8)}| Yes`;
  const lines = formatReport(report([["ben", padded]])).split("\n");
  assert.ok(lines.includes("  | Do you accept?⟨62 spaces⟩Message 2, from ann:⟨32 spaces⟩| Yes"));
});
