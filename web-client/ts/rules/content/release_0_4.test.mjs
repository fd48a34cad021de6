// What is shown of the posts that the threads of 0.4.0 and earlier have left in a history.

import assert from "node:assert/strict";
import { test } from "node:test";
import { kindOf } from "../../app/users/rules/judgement.ts";
import { readContent } from "./read.ts";
import { contentText, shownParts } from "./text.ts";

const HASH = "A".repeat(43);
const part = (conclave, fields) => ({ type: "data", value: { conclave, ...fields } });
const text = (text) => ({ type: "text", text });
const CONTEXT = part("context", { at: 1, after: null });
const STATEMENT = part("message", { statement: { payload: { thread: { subject: "and the house" } } } });
const HISTORY = part("history", { thread: HASH, messages: [[text("I cancel"), STATEMENT]] });

test("an old message shows its text and its files, and nothing of its statement", () => {
  const facts = {
    name: "a.txt",
    type: "text/plain",
    size: 1,
    sha256: "0".repeat(64),
    digest: "1".repeat(64),
    key: HASH,
  };
  const reading = readContent([text("Yes"), part("file", facts), STATEMENT]);
  assert.deepEqual([kindOf(reading), reading.text, reading.files, reading.data], ["message", "Yes", [facts], []]);
  assert.deepEqual(
    shownParts(reading).map(({ kind }) => kind),
    ["text", "file"],
  );
});

test("an old signal or copy is one neutral sentence, also if it is malformed", () => {
  for (const content of [
    [part("want", { thread: HASH, hashes: null })],
    [part("confirmation", { thread: HASH, heads: ["I cancel"] })],
    [HISTORY],
    [HISTORY, HISTORY, CONTEXT],
    [STATEMENT],
    [text("I cancel"), part("context", { at: 1, after: null, id: "a", copyOf: "user:lee" })],
  ]) {
    const reading = readContent(content);
    assert.deepEqual([kindOf(reading), reading.signal, reading.body], ["signal", { kind: "obsolete" }, []]);
    assert.equal(contentText(content), "Has only data for Conclave 0.4.0 or earlier, which is not shown.");
  }
});

test("an old part hides no other part, and makes no hello of its post", () => {
  assert.equal(contentText([HISTORY, text("Yes"), STATEMENT, CONTEXT]), "Yes");
  assert.equal(kindOf(readContent([part("hello"), STATEMENT])), "message");
});
