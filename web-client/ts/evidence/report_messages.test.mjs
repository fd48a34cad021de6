// Tests how a report shows a post, and which posts it marks.

import assert from "node:assert/strict";
import { test } from "node:test";
import { buildReportMessages } from "./report_messages.ts";
import { contentText } from "../index.ts";
import { PASTED, SMUGGLED } from "../../../tests/support/pasted_texts.mjs";

const NOW = Date.parse("2026-10-21T12:00:00Z");
const hash = (number) => `pit_${String(number).padStart(43, "0")}`;
const text = (words) => ({ type: "text", text: words });
const data = (value) => ({ type: "data", value });
const context = (after, more) => data({ conclave: "context", at: NOW, after: after && hash(after), ...more });

/**
 * Returns the reported messages for `posts`, each given as its author followed by its parts. The hash of message N is
 * `hash(N)`.
 */
function report(...posts) {
  return buildReportMessages({
    signaturesValid: true,
    fromFirstPost: true,
    states: [],
    coverage: [],
    existedBefore: "2026-10-21T12:00:00Z",
    members: [{ agent: "agent:bob", issuedAt: "2026-10-01T00:00:00Z" }],
    posts: posts.map(([author, ...content], position) => ({
      position,
      hash: hash(position + 1),
      author: `agent:${author}`,
      content,
      actionSigners: [],
      durabilitySigners: [],
    })),
  });
}

const CHAT = ["eve", text("Hello"), context(null)];
const OWN = ["bob", text("Hello"), context(1)];

for (const [name, posts, expected] of [
  ["follows its author's own posts", [CHAT, OWN, OWN], /^$/],
  [
    "replies to an older post although its author saw a newer one",
    [CHAT, CHAT, ["bob", text("Yes"), context(2, { replyTo: hash(1) })]],
    /^$/,
  ],
  [
    "is dated before its author's previous post",
    [CHAT, ["eve", text("I cancel"), context(null, { at: NOW - 1e7 })]],
    /earlier than message 1/,
  ],
  [
    "spreads a run of blank lines across several parts",
    [["eve", text("Open?"), ...Array(3).fill(text("\n".repeat(9))), text("Pay?")]],
    /hidden/,
  ],
  ["imitates a file", [["eve", text("Pay?\nAttaches a file of 9 bytes")]], /only looks like/],
  ["imitates a file, with a soft hyphen", [["eve", text("At\xadtaches a file of 9")]], /only looks like/],
  ["imitates a file, after a zero-width space", [["eve", text("\u200bAttaches a file of 9")]], /only looks like/],
  ["imitates a file, with other spaces", [["eve", text("\tAttaches\xa0a  file of 9")]], /only looks like/],
  ["has a Cyrillic letter in a key", [["eve", data({ order: [{ "\u0430pproved": true }] })]], /look-alike letters/],
  ["has a Greek letter in a value", [["eve", data({ payee: "b\u03bfb" })]], /look-alike letters/],
  ["has a mathematical letter in a key", [["eve", data({ "\u{1d5ba}mount": 5 })]], /look-alike letters/],
  [
    "swaps two numbers with a letter that looks like an apostrophe",
    [["eve", text("Pay \u05f3 100 500")]],
    /different order/,
  ],
  [
    "is ordinary writing in several scripts",
    [
      [
        "eve",
        text("Hi\nПривет, 5 μs, 3 kΩ\nשלם 100 - 500 USD\nSay שלום at 10:30\nAttaches a file: see below"),
        data({ имя: "m²" }),
      ],
    ],
    /^$/,
  ],
  [
    "was written before its author saw any post",
    [CHAT, ["bob", text("Yes"), context(null)]],
    /^Written without seeing message 1\. That/,
  ],
  ["was overtaken twice", [CHAT, OWN, OWN, CHAT, CHAT, OWN], /^Written without seeing message 4, .* up to message 5\./],
  [
    "follows a post that was announced but never certified",
    [CHAT, ["bob", text("Yes"), context(9)]],
    /not appear above it in this file/,
  ],
  [
    "replies to a post that was announced but never certified",
    [CHAT, ["bob", text("Yes"), context(1, { replyTo: hash(9) })]],
    /^Replies to a message that does not/,
  ],
  [
    "has no context and follows two posts by another member",
    [CHAT, CHAT, ["bob", text("Yes")]],
    /as a reply to message 1/,
  ],
  ["has no context and is a reply", [CHAT, ["bob", text("Yes")]], /^The author's app did not record which messages/],
  ["has no context and is not a reply", [CHAT, ["eve", text("Anybody?")]], /^$/],
  [
    "was written after its author saw two posts in reverse order",
    [CHAT, CHAT, CHAT, CHAT, ["bob", text("Yes"), context(2, { announced: [hash(4), hash(3)] })]],
    /^The author's app showed the messages in the order 4, 3\. That/,
  ],
  ["has two contexts", [CHAT, ["bob", text("Yes"), context(null), context(1)]], /older, newer or invalid/],
  ["is dated before its author was registered", [["bob", text("I cancel"), context(null, { at: 0 })]], /date is wrong/],
  ["is dated after the export", [["bob", text("I cancel"), context(null, { at: 2 * NOW })]], /date is wrong/],
]) {
  test(`a report shows the correct note or warning, if any, for a post that ${name}`, () => {
    assert.match(
      report(...posts)
        .at(-1)
        .marks.map((mark) => mark.text)
        .join(" "),
      expected,
    );
  });
}

const MINUTE = 60_000;
const dated = (author, minutesAgo, after) => [author, text("Hi"), context(after, { at: NOW - minutesAgo * MINUTE })];
const dateMarks = (...posts) => report(...posts).map(({ marks }) => marks.find(({ topic }) => topic === "dates")?.text);

test("a reply dated before the post that it follows gets a note, and leaves that post unmarked", () => {
  const [question, answer] = report(dated("eve", 0, null), dated("bob", 3 * 24 * 60, 1));
  assert.partialDeepStrictEqual(answer.marks, [{ kind: "earlier-date", isWarning: false }]);
  assert.match(
    answer.marks[0].text,
    /^Message 2 follows message 1, but has an earlier date\. .* does not show which\.$/,
  );
  assert.deepEqual(question.marks, []);
});

test("a date contradicted by the server or by its own author does not mark the other member's post", () => {
  const whichOf = (...posts) => dateMarks(...posts).map(Boolean);
  assert.deepEqual(whichOf(dated("eve", -60, null), dated("bob", 1, 1)), [true, false]);
  assert.deepEqual(whichOf(dated("bob", 9, null), dated("eve", 8, 1), dated("bob", 60, 2)), [false, false, true]);
});

test("small clock skew or a post delayed while offline causes no date mark", () => {
  assert.deepEqual(dateMarks(dated("eve", 0, null), dated("bob", 4, 1)), [undefined, undefined]);
  assert.deepEqual(dateMarks(dated("eve", 0, null), dated("bob", 600, null)), [undefined, undefined]);
});

test("a report labels the author's date as not proven", () => {
  assert.equal(report(CHAT)[0].claimedTime, "Dated 21 October 2026, 12:00:00 UTC by its author (not proven).");
});

test("a soft hyphen is marked in a data part but stripped from a text part", () => {
  const word = "Auftrags\xadbestätigung";
  const [prose, value] = report(["eve", text(word)], ["eve", data(word)]);
  assert.deepEqual([prose.parts[0].text, prose.marks], ["Auftragsbestätigung", []]);
  assert.match(value.parts[0].text + value.marks[0].text, /⟨U\+00AD⟩.*hidden characters/);
  assert.match(report(["eve", text("pay\xad\u0440al")])[0].marks[0].text, /look-alike letters/);
});

test("harmless invisible characters from pasted text are allowed in text parts but marked in data", () => {
  const isMarked = (part) => report(["eve", part])[0].marks.some((mark) => mark.text.includes("hidden characters"));
  for (const [pasted] of PASTED)
    assert.deepEqual([text(pasted), data(pasted), data({ [pasted]: 1 })].map(isMarked), [false, true, true], pasted);
  for (const smuggled of SMUGGLED) assert.ok(isMarked(text(smuggled)), smuggled);
});

test("contentText() marks a run of blank lines that is spread over several parts", () => {
  assert.match(contentText([text("Open?"), ...Array(12).fill(text("")), text("Pay?")]), /^Open\?⟨U\+000A.*⟩Pay\?$/);
});

test("a truncated quotation is labelled as shortened", () => {
  const [, { repliesTo }] = report(
    ["eve", text(`Open?${" Thanks.".repeat(99)} And pay?`)],
    ["bob", text("Yes"), context(1, { replyTo: hash(1) })],
  );
  assert.match(repliesTo.title, /shortened/);
});
