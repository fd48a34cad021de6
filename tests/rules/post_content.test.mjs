// What a post's content means, how it is shown, and which posts a report marks.

import assert from "node:assert/strict";
import { test } from "node:test";
import { deploymentClock } from "../../target/client-package/dist/endpoint/posts/clock.js";
import {
  contentText,
  markedJson,
  markHidden,
  readContent,
  withContext,
} from "../../target/client-package/dist/index.js";
import { Log } from "../../target/client-package/dist/rules/log/log.js";
import { reportMessages } from "../../target/client-package/dist/app/report/messages.js";
import { lookalikes } from "../../target/client-package/dist/app/report/names.js";

const NOW = Date.parse("2026-10-21T12:00:00Z");
const hash = (number) => `pit_${String(number).padStart(43, "0")}`;
const text = (words) => ({ type: "text", text: words });
const data = (value) => ({ type: "data", value });
const context = (after, more) => data({ conclave: "context", at: NOW, after: after && hash(after), ...more });

test("every kind of invisible character is marked, also inside emoji and beside joiners", () => {
  const invisible = [
    0, 0x1b, 0x0d, 0x85, 0xad, 0x34f, 0x61c, 0x115f, 0x180e, 0x200b, 0x200d, 0x202e, 0x2028, 0x2062, 0x2800, 0x3164,
    0xe000, 0xfe0f, 0xfeff, 0xfff9, 0xffff, 0x13441, 0x16fe4, 0x1d173, 0xe0041, 0xe0100,
  ];
  for (const code of invisible)
    assert.equal(
      markHidden(`a${String.fromCodePoint(code)}b`),
      `a⟨U+${code.toString(16).toUpperCase().padStart(4, "0")}⟩b`,
    );
  for (const carrier of [
    "😀\ufe0f\ufe0f",
    "😀\u{e0100}",
    "1\ufe0f",
    "🏴\u{e0070}\u{e0061}\u{e007f}",
    "ب\u200c\u200d",
    `a${"\u0363".repeat(9)}`,
    `yes${"\n".repeat(12)}no`,
    `yes${" ".repeat(160)}no`,
    "a\u200a\u2009b",
  ]) {
    const marked = markHidden(carrier);
    assert.match(marked, /⟨U\+/, JSON.stringify(carrier));
    assert.equal(markHidden(marked), marked);
  }
  assert.equal(markedJson({ "a\u001b": ['"\u{e0041}'] }), '{"a⟨U+001B⟩":["\\"⟨U+E0041⟩"]}');
});

test("ordinary writing is left alone", () => {
  const scotland = "🏴\u{e0067}\u{e0062}\u{e0073}\u{e0063}\u{e0074}\u{e007f}";
  for (const ordinary of [
    "a\r\n\r\n\tb",
    "❤️ 1️⃣ 👩🏽‍💻 👨‍👩‍👧 🏳️‍🌈 ❤️‍🔥 🇫🇷",
    scotland,
    "می\u200cخواهم",
    "क्\u200dष",
    "ไป\u200bไหน",
    "4\u202f800\u00a0€",
    "日本語　です",
    "Việt",
  ])
    assert.equal(markHidden(ordinary), ordinary);
});

test("a context is the last part, is replaced as a whole, and is refused if it is malformed", () => {
  const reply = [text("Yes"), context(1, { replyTo: hash(1) })];
  const { context: replaced, body } = readContent(withContext(reply, { at: NOW, after: hash(2) }));
  assert.deepEqual([replaced, body], [{ at: NOW, after: hash(2), replyTo: hash(1) }, [text("Yes")]]);
  assert.equal(readContent([context(1), text("after it")]).context, undefined);
  for (const wrong of [{ at: NOW }, { at: 1e300, after: null }, { at: NOW, after: "pst_1" }])
    assert.throws(() => withContext("hi", wrong), { code: "content-invalid" });
  assert.throws(() => withContext("Yes", { at: NOW, after: null, reply_to: hash(1) }), {
    code: "invalid-options",
    message: /did you mean `replyTo`/,
  });
});

test("a post's time follows the deployment's clock once the endpoint is online", async () => {
  let watcher;
  const now = deploymentClock({ log: new Log({}), watch: (given) => (watcher = given), call: async () => -1e9 });
  watcher([{ kind: "connection", state: "online" }]);
  await Promise.resolve();
  assert.ok(now() <= Date.now() - 1e9);
});

/** Reports posts, each given as its author and its parts. The hash of message N is `hash(N)`. */
function report(...posts) {
  return reportMessages({
    verified: true,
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
    "replies to an older post, and was shown the newer",
    [CHAT, CHAT, ["bob", text("Yes"), context(2, { replyTo: hash(1) })]],
    /^$/,
  ],
  [
    "is older than its author's previous one",
    [CHAT, ["eve", text("I cancel"), context(null, { at: NOW - 1e7 })]],
    /for message 1/,
  ],
  [
    "spreads a gap over its parts",
    [["eve", text("Open?"), ...Array(3).fill(text("\n".repeat(9))), text("Pay?")]],
    /hidden/,
  ],
  ["imitates a request", [["eve", text("Pay?\nAsks for approval, until 21 October 2026")]], /only looks like/],
  ["imitates a decision", [["bob", text(`Decides to approve the request ${"A".repeat(43)}.`)]], /only looks like/],
  ["has a Cyrillic letter in a key", [["eve", data({ order: [{ "\u0430pproved": true }] })]], /look like others/],
  ["has a Greek letter in a value", [["eve", data({ payee: "b\u03bfb" })]], /look like others/],
  ["has a mathematical letter in a key", [["eve", data({ "\u{1d5ba}mount": 5 })]], /look like others/],
  [
    "swaps two numbers with a letter that looks like an apostrophe",
    [["eve", text("Pay \u05f3 100 500")]],
    /another order/,
  ],
  [
    "is ordinary writing in several scripts",
    [
      [
        "eve",
        text("Hi\nПривет, 5 μs, 3 kΩ\nשלם 100 - 500 USD\nSay שלום at 10:30\nAsks for approval: see below"),
        data({ имя: "m²" }),
      ],
    ],
    /^$/,
  ],
  ["was shown nothing", [CHAT, ["bob", text("Yes"), context(null)]], /^Written before message 1\. That/],
  ["was overtaken twice", [CHAT, OWN, OWN, CHAT, CHAT, OWN], /^Written before message 4\. .* up to 5\./],
  ["follows a notice that was never certified", [CHAT, ["bob", text("Yes"), context(9)]], /not before it in this file/],
  [
    "replies to such a notice",
    [CHAT, ["bob", text("Yes"), context(1, { replyTo: hash(9) })]],
    /^Answers a message which is not/,
  ],
  ["has no context, below two posts of another member", [CHAT, CHAT, ["bob", text("Yes")]], /as a reply to message 1/],
  ["has two contexts", [CHAT, ["bob", text("Yes"), context(null), context(1)]], /old, new or invalid/],
  ["is older than its author", [["bob", text("I cancel"), context(null, { at: 0 })]], /time is wrong/],
  ["is newer than the file", [["bob", text("I cancel"), context(null, { at: 2 * NOW })]], /time is wrong/],
]) {
  test(`the marks of a post that ${name}`, () => {
    assert.match(
      report(...posts)
        .at(-1)
        .marks.map((mark) => mark.text)
        .join(" "),
      expected,
    );
  });
}

test("a question or an answer of release 0.4.0 is data like any other: it is shown whole, and is marked", () => {
  const question = { conclave: "question", answers: { type: "boolean", title: "true pays" }, deadline: NOW, input: 7 };
  const answer = { conclave: "answer", question: hash(1), value: true };
  const messages = report(["eve", text("Open?"), data(question), context(null)], ["bob", data(answer), context(1)]);
  assert.deepEqual(
    messages.map(({ parts }) => parts.map((part) => part.text)),
    [["Open?", JSON.stringify(question)], [JSON.stringify(answer)]],
  );
  for (const { marks } of messages) assert.match(marks[0].text, /old, new or invalid/);
});

test("a gap that is spread over several parts is marked where they are joined", () => {
  assert.match(contentText([text("Open?"), ...Array(12).fill(text("")), text("Pay?")]), /^Open\?⟨U\+000A.*⟩Pay\?$/);
});

test("a post that is quoted in part says so", () => {
  const [, { repliesTo }] = report(
    ["eve", text(`Open?${" Thanks.".repeat(99)} And pay?`)],
    ["bob", text("Yes"), context(1, { replyTo: hash(1) })],
  );
  assert.match(repliesTo.title, /shortened/);
});

test("names that look alike are found", () => {
  const members = ["alice", "a1ice", "bob", "agent-1", "agent-2"].map((name) => ({ agent: `agent:${name}` }));
  assert.deepEqual(lookalikes(members), members.slice(0, 2));
});
