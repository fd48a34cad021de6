// Tests a post's context, which records when the post was written and which post it follows.

import assert from "node:assert/strict";
import { test } from "node:test";
import { readContent, withContext } from "../../index.ts";

const NOW = Date.parse("2026-10-21T12:00:00Z");
const hash = (number) => `pit_${String(number).padStart(43, "0")}`;
const text = (words) => ({ type: "text", text: words });
const data = (value) => ({ type: "data", value });
const context = (after, more) => data({ conclave: "context", at: NOW, after: after && hash(after), ...more });

test("withContext() replaces the context in a post's last part and rejects a malformed one", () => {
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

test("readContent() ignores a context unless its lists contain 1 to 64 distinct hashes in total", () => {
  const hashes = (first, length) => Array.from({ length }, (_, index) => hash(first + index));
  const isContext = (lists) => readContent([context(1, lists)]).context !== undefined;
  assert.ok(isContext({ announced: hashes(2, 63), meanwhile: hashes(100, 1) }));
  for (const lists of [
    { announced: hashes(2, 63), meanwhile: hashes(100, 2) },
    { announced: [hash(2), hash(2)] },
    { announced: [hash(2)], meanwhile: [hash(2)] },
    { announced: [] },
    { meanwhile: [] },
    { announced: ["Plus 500 a month"] },
    { meanwhile: hash(2) },
    { announced: { posts: { "agent:ben": 1 }, digest: "0".repeat(64) } },
  ])
    assert.equal(isContext(lists), false, JSON.stringify(lists));
});

test("withContext() omits empty hash lists and rejects invalid ones", () => {
  const fields = { at: NOW, after: hash(1) };
  assert.deepEqual(withContext("Yes", { ...fields, announced: [], meanwhile: [] }), [text("Yes"), context(1)]);
  for (const announced of [[hash(2), hash(2)], hash(2), null])
    assert.throws(() => withContext("Yes", { ...fields, announced }), { code: "content-invalid" });
});

// A context is not displayed, so any field that accepted other values could hide text from the reader.
for (const [problem, fields] of [
  ["is labelled as another kind of part", { conclave: "note" }],
  ["has a time that is a string", { at: "1" }],
  ["has a negative time", { at: -1 }],
  ["has text in `otherPosts`", { otherPosts: "Plus 500 a month" }],
  ["has text in `replyTo`", { replyTo: "Plus 500 a month" }],
  ["has a list in `replyTo`", { replyTo: [hash(1)] }],
])
  test(`readContent() treats a context as ordinary data if it ${problem}`, () => {
    const part = context(1, fields);
    assert.deepEqual(readContent([part]).data, [part.value]);
  });

const FILE = { name: "a.txt", type: "text/plain", size: 0, sha256: "0".repeat(64), digest: "0".repeat(64) };
const file = (more) => data({ conclave: "file", ...FILE, key: "A".repeat(43), ...more });

for (const [problem, fields] of [
  ["is labelled as another kind of part", { conclave: "note" }],
  ["has a negative size", { size: -1 }],
  ["has a list as its name", { name: ["a.txt"] }],
])
  test(`readContent() treats a file as ordinary data if it ${problem}`, () => {
    const { files, data: values } = readContent([file(), file(fields)]);
    assert.deepEqual([files.length, values], [1, [file(fields).value]]);
  });
