// Tests that a stranger's text cannot make a page spend unbounded time on a post. For actual timings, run
// `cargo xtask bench browser`.

import assert from "node:assert/strict";
import { test } from "node:test";
import { countSteps } from "../../../../tests/support/steps.mjs";
import { filePart, HOSTILE_POSTS } from "../../../../tests/support/hostile_texts.mjs";

const { splitIntoBlocks } = await import("../content/text_blocks.ts");
const { buildPostDisplay } = await import("./display.ts");
const { buildExcerpt, excerptText } = await import("./excerpt.ts");
const { Transcript } = await import("./transcript.ts");

const text = (text) => ({ type: "text", text });
const data = (value) => ({ type: "data", value });
const shown = (content) =>
  buildPostDisplay(new Transcript().update([{ author: "agent:ben", hash: "pit_1", content }]), 0, () => "active");

const PRICE = `המחיר הוא ${new Intl.NumberFormat("he", { style: "currency", currency: "ILS" }).format(-40)}. `;

test("rendering a hostile post or its excerpt takes a bounded number of steps", async () => {
  for (const [name, content] of Object.entries(HOSTILE_POSTS)) {
    const whole = await countSteps(() => shown(content));
    const excerpt = await countSteps(() => buildExcerpt(content));
    assert.ok(whole > 0 && whole < 1_250_000 && excerpt < 2_000, `${name}: ${whole} and ${excerpt}`);
    assert.ok(excerptText(content).length < 500, name);
  }
});

// With quadratic backtracking, each of these inputs would take minutes and the test would time out.
test("rendering a very long text does not cause catastrophic regex backtracking", () => {
  for (const piece of ["a", "1", "1,", " ", "\u0301", "a\xad", "\u2066", "\u05d0"]) {
    const long = `a\u200b ${piece.repeat(250_000 / piece.length)}`;
    assert.ok(shown([text(long), text(`\u05d0\u200f ${long.slice(3)}`)]).marks.length > 0, escape(piece));
  }
});

test("a post with too many bidi control characters to check is marked as hidden text", () => {
  const lines = Array.from({ length: 200 }, (_, at) => `${PRICE}פריט ${at}`);
  const spread = (some) => [[text(some.join(" "))], [text(some.join("\n"))], some.map(text), [data(some)]];
  for (const content of spread(lines.slice(0, 20))) assert.deepEqual(shown(content).marks, []);
  for (const content of [...spread(lines), [data([PRICE, "a".repeat(2_000)])]]) {
    const { parts, marks } = shown(content);
    assert.match(parts.at(-1).text, /⟨U\+200F/);
    assert.deepEqual(marks[0], { kind: "spoofing", isWarning: true, spoofing: "hidden-text" });
  }
});

test("a right-to-left invoice with 250 prices is marked only if a line is misleading", () => {
  const WORDS = { he: "שולחן עץ ", "ar-EG": "طاولة خشب ", "ar-AE": "طاولة خشب ", fa: "میز چوبی " };
  for (const [locale, words] of Object.entries(WORDS)) {
    const { format } = new Intl.NumberFormat(locale, { style: "currency", currency: locale === "he" ? "ILS" : "EGP" });
    const lines = Array.from({ length: 250 }, (_, at) => `${at}. ${words.repeat(1 + (at % 3))}${format(at * 17.3)}`);
    assert.deepEqual(shown([text(lines.join("\n"))]).marks, [], locale);
    assert.notDeepEqual(shown([text([...lines, "Pay \u200f10 50"].join("\n"))]).marks, [], locale);
  }
});

test("a long Hebrew letter with a few prices is not marked as spoofing", () => {
  const letter = `${"שלום רב לך ".repeat(90)}\n${PRICE}\n`.repeat(10);
  assert.deepEqual(shown([text(letter)]).marks, []);
});

test("the excerpt of a short post has the same text as the fully rendered post", () => {
  const context = data({ conclave: "context", at: 1, after: null });
  const content = [text("Ver\xadtrag"), filePart("../5%.pdf"), data({ pay: "\u202e001" }), context, context];
  assert.deepEqual(buildExcerpt(content), { text: shown(content).text, fileName: "5_.pdf" });
});

test("a truncated excerpt ends with an ellipsis and has no partial emoji or bidi isolate", () => {
  for (const end of ["😀😀😀😀", "👩\u200d💻👩\u200d💻", "\u2068Ann\u2069"]) {
    const excerpt = excerptText([text(`${"a".repeat(197)} ${end}`)]);
    assert.match(excerpt, /^a+ [😀👩A]+…$/u);
  }
  assert.match(excerptText(Array(13).fill(text("a"))), /…$/);
});

test("splitIntoBlocks() returns short, well-formed blocks that concatenate to the original text", () => {
  for (const [name, content] of Object.entries(HOSTILE_POSTS)) {
    const blocks = splitIntoBlocks(shown(content).text);
    assert.ok(blocks.join("") === shown(content).text, name);
    assert.ok(
      blocks.every((block) => [...block].length <= 2_002 && block.isWellFormed()),
      name,
    );
  }
});

test("splitIntoBlocks() splits at line breaks, falling back to sentence boundaries", () => {
  const lines = [`${"a ".repeat(1_000)}\r\n`, `${"b ".repeat(400)}\n\n`, "c ".repeat(400)];
  assert.deepEqual(splitIntoBlocks(lines.join("")), lines);
  for (const block of splitIntoBlocks("Pay 5 000 000 to Ann. ".repeat(300))) assert.match(block, /^Pay.*Ann\. $/);
});

const AMOUNTS = ["15000000", "15 000 000", "15,000,000.50", "-15"];

test("splitIntoBlocks() does not split a number that straddles the block size limit", () => {
  for (const amount of AMOUNTS) {
    for (let padding = 985; padding < 1_000; padding++) {
      const blocks = splitIntoBlocks(`${"_".repeat(padding)}${amount}${"_".repeat(2_000)}`);
      assert.ok(
        blocks.some((block) => block.includes(amount)),
        `${amount} after ${padding}`,
      );
    }
  }
});

function quotationOf(content) {
  const hash = `pit_${"1".repeat(43)}`;
  const reply = [text("Yes"), data({ conclave: "context", at: 1, after: hash, replyTo: hash })];
  const posts = [
    { author: "agent:ben", hash, content },
    { author: "agent:ann", hash: "pit_2", content: reply },
  ];
  return buildPostDisplay(new Transcript().update(posts), 1, () => "active").quotation.text;
}

test("truncating a quotation or an excerpt does not cut a number in half", () => {
  for (const [shorten, length] of [
    [quotationOf, 400],
    [excerptText, 200],
  ]) {
    for (const amount of AMOUNTS) {
      for (let padding = length - 16; padding < length; padding++) {
        const start = shorten([text(`${"a".repeat(padding)} ${amount} in all, as we agreed`)]);
        assert.ok(start.includes(amount) || !/\d/.test(start), start.slice(-20));
      }
    }
  }
});

test("truncating a quotation does not cut a file name in half", () => {
  for (let padding = 290; padding < 400; padding++) {
    const quoted = quotationOf([text("a".repeat(padding)), filePart("contract.pdf.exe"), text("Please sign")]);
    assert.equal(quoted.includes('"c'), quoted.includes('"contract.pdf.exe"'), quoted.slice(-30));
  }
});
