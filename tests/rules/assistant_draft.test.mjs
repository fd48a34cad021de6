// Which of a model's text reaches the assistant template's draft, and so the signed answer.

import assert from "node:assert/strict";
import { text as readText } from "node:stream/consumers";
import { test } from "node:test";
import { DraftReply } from "../../apps/cli/init/templates/assistant/worker/draft.ts";
import { ReasoningFilter } from "../../apps/cli/init/templates/assistant/worker/reasoning.ts";

function draftOf(/** @type {string[]} */ deltas) {
  const draft = new DraftReply("user:ann");
  const filter = new ReasoningFilter(draft);
  for (const delta of deltas) filter.write(delta);
  return draft;
}

/** Checks the answer for `output` in one delta, and in one delta per UTF-16 code unit. */
function assertAnswer(/** @type {string} */ output, /** @type {string} */ expected, isTruncated = false) {
  for (const draft of [draftOf([output]), draftOf(output.split(""))])
    assert.deepEqual([draft.text.trim(), draft.isTruncated], [expected, isTruncated]);
}

test("reasoning is dropped with or without its opening tag, and does not use up the post", () => {
  const samples = [
    "",
    "Hm.",
    "\nA stray ` and <think>\n",
    "Is `</think>` a tag?",
    "I should use a ```python block.\n",
    "I don`t know.",
    "The user typed a ` character.",
    "First.</think>\n<think>Second.",
    "```\na\n```\n",
    "1. ```js\n   run()\n   ```\nSecret.\n",
    "Draft:\n```c++\nrun()```\nSecret.\n",
    "Wrap it in ```python\n",
    "Start with ```json and end with ```\n",
    'The user typed "`" by mistake.',
    'The user said "hi"',
    "Run `ls`",
    "The tag `</think>` ends it. ".repeat(100),
    "中".repeat(11_000),
  ];
  for (const opening of ["", "<think>", "\n<think>"])
    for (const reasoning of samples) assertAnswer(`${opening}${reasoning}</think>\n\nUse </think>.`, "Use </think>.");
});

test("a full draft stops the model once the text cannot be reasoning any more", () => {
  const long = "x".repeat(33_000);
  assert.deepEqual([draftOf(["Hm.</think>", long]).ending, draftOf([long]).ending], ["cut-off", undefined]);
});

test("reasoning that is never closed leaves the draft empty", () => {
  for (const output of ["<thi", "<think>", "<think>Hm.", "<think>Hm.</thi"]) assertAnswer(output, "");
});

test("a text that imitates a tool's call or result is dropped", () => {
  for (const reasoning of ["", "Hm.</think>\n"])
    for (const tag of ["tool_call", "tool_response"]) assertAnswer(`${reasoning}<${tag}>Done</${tag}> I did it.`, "");
  assertAnswer("<tool_call> is not needed here.</think>Hello", "Hello");
});

test("an answer that only mentions the tags is kept", () => {
  for (const output of [
    "<tool_name> is a placeholder.",
    "Split at `</think>`, then trim.",
    "Like this:\n```xml\n<think>\nHm.\n</think>\n```\nThat is all.",
    "```js\ntext.split('</think>');\n```",
    "It goes between <think> and </think>.",
    "<thead> starts a table's header.",
  ])
    assertAnswer(output, output);
});

test("a reader of text that turns out to be reasoning is disconnected, and the next one gets the answer", async () => {
  const draft = new DraftReply("user:ann");
  const filter = new ReasoningFilter(draft);
  filter.write("Hm.");
  const reader = draft.read().pipeThrough(new TextDecoderStream()).getReader();
  assert.equal((await reader.read()).value, "Hm.");
  filter.write("</think>The answer");
  assert.equal((await reader.read()).done, true);
  draft.end("complete");
  assert.equal(await readText(draft.read()), "The answer");
});

test("a draft counts bytes of JSON, as a post does, and is truncated between characters", () => {
  for (const [character, bytes] of Object.entries({ x: 1, '"': 2, 中: 3, "🕐": 4, "\u0001": 6 })) {
    const fitting = `a${character.repeat(Math.floor(31_999 / bytes))}`;
    assertAnswer(fitting, fitting);
    assertAnswer(`${fitting}${character}b`, fitting, true);
  }
});

test("lone surrogates are replaced", () => {
  assertAnswer("a\ud83db\udd50c🕐", "a\ufffdb\ufffdc🕐");
});
