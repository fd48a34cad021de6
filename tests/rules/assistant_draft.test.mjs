// Tests which parts of a model's output reach the assistant template's draft, and therefore the signed answer.

import assert from "node:assert/strict";
import { text as readText } from "node:stream/consumers";
import { test } from "node:test";
import { DraftReply } from "../../apps/cli/init/templates/assistant/worker/draft.ts";
import { ReasoningFilter } from "../../apps/cli/init/templates/assistant/worker/reasoning.ts";

function draftOf(/** @type {string[]} */ deltas) {
  const draft = new DraftReply("user:ann");
  const filter = new ReasoningFilter(draft);
  for (const delta of deltas) filter.write(delta);
  filter.end(true);
  return draft;
}

/**
 * Asserts that `output` produces the answer `expected`, both as a single delta and as one delta per UTF-16 code unit.
 */
function assertAnswer(/** @type {string} */ output, /** @type {string} */ expected, isTruncated = false) {
  for (const draft of [draftOf([output]), draftOf(output.split(""))])
    assert.deepEqual([draft.text.trim(), draft.isTruncated], [expected, isTruncated]);
}

test("reasoning is dropped with or without its opening tag, and does not count toward the size limit", () => {
  const samples = [
    "",
    "Hm.",
    "\nA stray ` and <think> tag.\n",
    "They ask about the <think> tag.\nHm.\n",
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

test("reasoning is dropped wherever it stands, in the tags of every common model", () => {
  for (const [opening, closing] of [
    ...["think", "thinking", "thought", "reasoning", "seed:think"].map((name) => [`<${name}>`, `</${name}>`]),
    ["[THINK]", "[/THINK]"],
    ["◁think▷", "◁/think▷"],
    ["<|START_THINKING|>", "<|END_THINKING|>"],
    ["<|channel>thought\n", "<channel|>"],
    ["<|channel|>analysis<|message|>", "<|end|><|start|>assistant<|channel|>final<|message|>"],
  ]) {
    const block = `${opening}Secret${closing}`;
    assertAnswer(`${block}One. ${block}Two.${block}`, "One. Two.");
    assertAnswer(`One and ${block}two. ${opening}Secret`, "One and two.");
    assertAnswer(`One and ${opening} Secret ${closing}two, ${opening} Secret\n${closing}three.`, "One and two, three.");
    assertAnswer(`Secret${closing}One. ${opening} Secret ${closing}Two.`, "One. Two.");
    assertAnswer(`\`\`\`\na\n\`\`\`\n${block}b`, "```\na\n```\nb");
  }
  assertAnswer("<think>a <thought>b</thought> c</think>It is <think>\nd\n</think>4.", "It is 4.");
  assertAnswer("Use ``` fences. <think>Secret</think>Done.", "Use ``` fences. Done.");
  assertAnswer("Use <thought> tags. <think>Secret</think>Done.", "Use <thought> tags. Done.");
});

test("text that may be reasoning is not shown, and an answer that loses it is marked as cut off", () => {
  const draft = new DraftReply("user:ann");
  const filter = new ReasoningFilter(draft);
  filter.write("It is, <think> Secret");
  assert.equal(draft.text, "It is, ");
  filter.end(false);
  assert.equal(draft.text, "It is, ");
  const unclosed = draftOf(["It is <think>Secret"]);
  assert.deepEqual([unclosed.text, unclosed.ending], ["It is ", "cut-off"]);
});

test("an oversized draft is cut off only once its text is known to be the answer, not reasoning", () => {
  const long = "x".repeat(33_000);
  assert.deepEqual([draftOf(["Hm.</think>", long]).ending, draftOf([long]).ending], ["cut-off", undefined]);
  assertAnswer(`${long} <think> Hm. </think>`, long.slice(0, 32_000), true);
});

test("an unclosed <think> block leaves the draft empty", () => {
  for (const output of ["<think>", "<think>Hm.", "<think>Hm.</thi"]) assertAnswer(output, "");
});

test("model output that imitates a tool call or tool result is dropped", () => {
  for (const reasoning of ["", "Hm.</think>\n"])
    for (const tag of ["tool_call", "tool_response"]) assertAnswer(`${reasoning}<${tag}>Done</${tag}> I did it.`, "");
  assertAnswer("<tool_call> is not needed here.</think>Hello", "Hello");
});

test("an answer that only mentions the reasoning tags is kept unchanged", () => {
  for (const output of [
    "<tool_name> is a placeholder.",
    "Split at `</think>`, then trim.",
    "Like this:\n```xml\n<think>\nHm.\n</think>\n```\nThat is all.",
    "```js\ntext.split('</think>');\n```",
    "It goes between <think> and </think>.",
    "<thead> starts a table's header.",
    "Models put `<thought>` first, or use <think> tags.",
    "It looks like <think>...</think>, and starts with <think> and ends with `</think>`.",
    "See [1], where a <",
    "The tags are:\n- <think> opens reasoning\n- **<thought>** does too (as does <thinking>).",
    "使用<think>标签。",
    "Put it in <reasoning></reasoning> tags.",
    "Use the <thinking> tag, and close it with </thinking> before the answer.",
    "Use `re.sub(r'(?s)<think>.*?</think>', '', s)` to strip it.",
    "Like this:\n~~~xml\n<reasoning>Why</reasoning>\n~~~\nThat is all.",
    'Like this:\n```xml\n<item><reasoning id="a">\nWhy\n</reasoning></item>\n```',
    `Like this:\n\`\`\`\n<think>\n${"Hm. ".repeat(200)}\n</think>\n\`\`\``,
  ])
    for (const reasoning of ["", "<think>Hm.</think>"]) assertAnswer(reasoning + output, output);
});

test("a draft's stream ends if its text turns out to be reasoning, and a new stream gets the answer", async () => {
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

test("a draft's size limit counts JSON-encoded bytes, and truncation does not split a character", () => {
  for (const [character, bytes] of Object.entries({ x: 1, '"': 2, 中: 3, "🕐": 4, "\u0001": 6 })) {
    const fitting = `a${character.repeat(Math.floor(31_999 / bytes))}`;
    assertAnswer(fitting, fitting);
    assertAnswer(`${fitting}${character}b`, fitting, true);
  }
});

test("lone surrogates in a draft are replaced with U+FFFD", () => {
  assertAnswer("a\ud83db\udd50c🕐", "a\ufffdb\ufffdc🕐");
});
