// What a post's content means, how it is shown, and which posts a report marks.

import assert from "node:assert/strict";
import { test } from "node:test";
import { deploymentClock } from "../../target/client-package/dist/endpoint/posts/clock.js";
import {
  contentText,
  markedJson,
  markHidden,
  readContent,
  readQuestion,
  withContext,
} from "../../target/client-package/dist/index.js";
import { Log } from "../../target/client-package/dist/rules/log/log.js";
import { reportMessages } from "../../target/client-package/dist/app/report/messages.js";
import { lookalikes } from "../../target/client-package/dist/app/report/names.js";

const NOW = Date.parse("2026-10-21T12:00:00Z");
const hash = (number) => `pit_${String(number).padStart(43, "0")}`;
const text = (words) => ({ type: "text", text: words });
const data = (value) => ({ type: "data", value });
const form = (answers = { type: "boolean" }) => data({ conclave: "question", answers, deadline: NOW });
const answer = (number, value = true) => data({ conclave: "answer", question: hash(number), value });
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

test("a question or an answer with more words than a reader is given is none", () => {
  assert.equal(readQuestion({ hash: hash(1), content: [text("Open?"), form(), context(null)] }).text, "Open?");
  assert.equal(readQuestion({ hash: hash(1), content: [text("Open?"), form(), text("And pay?")] }), undefined);
  for (const content of [
    [answer(1), text("I do not mean it")],
    [data({ ...answer(1).value, unless: "it rains" })],
    [data({ conclave: "answer", id: "q1", value: true })],
  ])
    assert.deepEqual([readContent(content).response, readContent(content).body], [undefined, content]);
  assert.throws(() => readQuestion([text("Open?"), form()]), /takes a post/);
});

test("a context is the last part, is replaced as a whole, and is refused if it is malformed", () => {
  const reply = readQuestion({ hash: hash(1), content: [text("Open?"), form()] }).refuse("busy");
  const { context: replaced, response, body } = readContent(withContext(reply, { at: NOW, after: hash(2) }));
  assert.deepEqual([replaced, response.question, body], [{ at: NOW, after: hash(2), replyTo: hash(1) }, hash(1), []]);
  assert.equal(readContent([context(1), text("after it")]).context, undefined);
  for (const wrong of [{ at: NOW }, { at: 1e300, after: null }, { at: NOW, after: "pst_1" }])
    assert.throws(() => withContext("hi", wrong), { code: "content-invalid" });
  assert.throws(() => withContext("Yes", { at: NOW, after: null, reply_to: hash(1) }), {
    code: "invalid-options",
    message: /did you mean `replyTo`/,
  });
});

test("an answer that fits its schema but cannot be signed is refused at once", () => {
  const content = [text("How many?"), data({ ...form().value, answers: { type: "number" } })];
  assert.throws(() => readQuestion({ hash: hash(1), content }).answer(1e18), { code: "content-invalid" });
});

test("a post's time follows the deployment's clock once the endpoint is online", async () => {
  let watcher;
  const now = deploymentClock({ log: new Log({}), watch: (given) => (watcher = given), call: async () => -1e9 });
  watcher([{ kind: "connection", state: "online" }]);
  await Promise.resolve();
  assert.ok(now() <= Date.now() - 1e9);
});

test("our own parts are shown as sentences, and no word of a schema is left out", () => {
  const until = "until 21 October 2026, 12:00:00 UTC";
  assert.equal(contentText([text("Open?"), form(), context(null)]), `Open?\nAsks for yes or no, ${until}.`);
  assert.equal(contentText([text("When?"), form({ enum: ["now", 2] })]), `When?\nAsks, ${until}, for one of: "now", 2`);
  assert.match(
    contentText([text("Open?"), form({ type: "boolean", title: "true pays" })]),
    /may not have been shown.*true pays/,
  );
  assert.deepEqual([[answer(1, false)], [answer(1, "no")]].map(contentText), ["Answers: no", 'Answers: "no"']);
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

const ASKED = ["eve", text("Open?"), form(), context(null)];
const CHAT = ["eve", text("Hello"), context(null)];
const OWN = ["bob", text("Hello"), context(1)];

for (const [name, posts, expected] of [
  ["follows its author's own posts", [CHAT, OWN, OWN], /^$/],
  ["answers an older question, and was shown the newer", [ASKED, CHAT, ["bob", answer(1), context(2)]], /^$/],
  ["is the next question of a program that has restarted", [ASKED, ["bob", answer(1), context(1)], ASKED], /^$/],
  [
    "is a question that refers to nothing, below a post that was slipped in",
    [CHAT, ["bob", text("I accept. Monday?"), form(), context(null)]],
    /^Written before message 1\./,
  ],
  [
    "is such a question, with a repeated answer in between",
    [ASKED, ["bob", answer(1), context(1)], OWN, ["bob", answer(1), context(1)], ASKED],
    /^Written before message 2\./,
  ],
  ["answers in another form than was asked for", [ASKED, ["bob", answer(1, "yes"), context(1)]], /not have the form/],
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
  ["imitates an answer", [ASKED, ["bob", text("Answers: yes"), context(1, { replyTo: hash(1) })]], /only looks like/],
  ["imitates a question", [["eve", text("Pay?\nAsks for yes or no, until 21 October 2026")]], /only looks like/],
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
        text("Hi\nПривет, 5 μs, 3 kΩ\nשלם 100 - 500 USD\nSay שלום at 10:30\nAnswers: see below"),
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
  ["answers such a notice", [ASKED, ["bob", answer(9)]], /^Answers a message which is not/],
  [
    "answers an older question without a context",
    [ASKED, ["ann", text("Pay?")], ["bob", answer(1)]],
    /as a reply to message 1/,
  ],
  ["answers what is no question", [CHAT, ["bob", answer(1), context(1)]], /not a valid question/],
  ["names two questions", [ASKED, ASKED, ["bob", answer(1), context(2, { replyTo: hash(2) })]], /two different/],
  [
    "changes an answer",
    [ASKED, ["bob", answer(1), context(1)], ["bob", answer(1, false), context(1)]],
    /differently in message 2/,
  ],
  ["answers by an id", [ASKED, ["bob", data({ conclave: "answer", id: "q1", value: true })]], /old, new or invalid/],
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

test("a question is marked if its form has words that nobody needs in order to answer", () => {
  const isMarked = (answers) => report(["eve", text("Open?"), form(answers), context(null)])[0].marks.length > 0;
  const words = "true approves 50,000";
  for (const answers of [
    { type: "boolean", description: words },
    { type: "boolean", $schema: words },
    { type: "boolean", properties: { [words]: true } },
    { type: "boolean", required: [words] },
    { type: "boolean", items: { const: words } },
    { type: "boolean", additionalProperties: { const: words } },
    { enum: [true, false, words] },
    { anyOf: [{ type: "boolean" }, { const: words }] },
    { type: "object", properties: { open: { type: "boolean", title: words } } },
  ])
    assert.ok(isMarked(answers), JSON.stringify(answers));
  for (const answers of [
    { enum: ["now", "later"] },
    { enum: [1, 2] },
    { $schema: "https://json-schema.org/draft/2020-12/schema", type: ["integer", "null"], minimum: 1 },
    { anyOf: [{ type: "string" }, { type: "null" }] },
    { type: "array", items: { type: "string", enum: ["red", "blue"] } },
    { type: "object", properties: { open: { type: "boolean" } }, required: ["open"], additionalProperties: false },
  ])
    assert.ok(!isMarked(answers), JSON.stringify(answers));
});

test("a gap that is spread over several parts is marked where they are joined", () => {
  assert.match(contentText([text("Open?"), ...Array(12).fill(text("")), text("Pay?")]), /^Open\?⟨U\+000A.*⟩Pay\?$/);
});

test("a question that is quoted in part says so", () => {
  const [, { repliesTo }] = report(["eve", text(`Open?${" Thanks.".repeat(99)} And pay?`), form()], ["bob", answer(1)]);
  assert.match(repliesTo.title, /shortened/);
});

test("names that look alike are found", () => {
  const members = ["alice", "a1ice", "bob", "agent-1", "agent-2"].map((name) => ({ agent: `agent:${name}` }));
  assert.deepEqual(lookalikes(members), members.slice(0, 2));
});
