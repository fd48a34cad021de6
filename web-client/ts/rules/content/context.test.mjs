// How a post says when it was written, and after which post.

import assert from "node:assert/strict";
import { test } from "node:test";
import { readContent, withContext } from "../../index.ts";

const NOW = Date.parse("2026-10-21T12:00:00Z");
const hash = (number) => `pit_${String(number).padStart(43, "0")}`;
const text = (words) => ({ type: "text", text: words });
const data = (value) => ({ type: "data", value });
const context = (after, more) => data({ conclave: "context", at: NOW, after: after && hash(after), ...more });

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
