// Tests which text the assistant template's Markdown renderer shows, and where its links end. Links in plain text are
// tested in web-client/ts/rules/content/links.test.mjs.

import assert from "node:assert/strict";
import { test } from "node:test";
import { isLossless, parseMarkdown } from "../../apps/cli/init/templates/assistant/src/markdown_tokens.ts";
import { AMBIGUOUS_URLS, punctuatedUrls } from "../support/punctuated_urls.mjs";

/**
 * Returns the targets of the links rendered for `text`, and asserts that their opening and closing tokens are balanced.
 */
function linksOf(/** @type {string} */ text) {
  const drawn = parseMarkdown(text).filter(({ hidden }) => !hidden);
  const links = drawn.filter(({ type }) => type === "link_open");
  assert.equal(drawn.filter(({ type }) => type === "link_close").length, links.length);
  return links.map((token) => token.attrGet("href"));
}

test("a link excludes sentence punctuation after the URL, but keeps punctuation within it", () => {
  for (const { text, url } of punctuatedUrls("https://example.org/wiki/Help:Links(web)"))
    assert.deepEqual(linksOf(text), [url], text);
});

test("a link excludes the closing emphasis markers that follow its URL", () => {
  const url = "https://example.org/offer";
  for (const mark of ["*", "**", "_", "__", "~~"])
    for (const after of ["", ": a gift", "。谢谢", "\nNext"])
      for (const inner of [`See (${url})`, ...(mark.includes("_") ? [] : [url])])
        assert.deepEqual(linksOf(`${mark}${inner}${mark}${after}`), [url], mark + inner + after);
  assert.deepEqual(linksOf("**See https://example.org**"), ["https://example.org"]);
  assert.deepEqual(linksOf(`**${url}**を`), [url]);
});

test("a URL is not linked if ending the link early could change its address", () => {
  const others = ["https://example.org/a**", "https://example.org/_(a)_", "_https://example.org/Rust_(language)_"];
  for (const text of [...AMBIGUOUS_URLS, ...others]) assert.deepEqual(linksOf(text), [], text);
  const url = "https://example.org/a";
  for (const text of [`_See <${url}>_`, `**See [this](${url})**`, `~~**${url}**~~`, `**${url}**'s`, `| ${url} |\n|-|`])
    assert.deepEqual(linksOf(text), [url], text);
});

test("underscores and tildes that are part of a URL stay in its link", () => {
  for (const url of [
    "https://example.org/watch?v=abc_",
    "https://example.org/~ann/__init__.py",
    "https://docs.python.org/3/x.html#object.__init__",
    "https://example.org/pkg/__pycache__/",
  ])
    for (const text of [
      url,
      `^_^ ${url}`,
      `-_- ${url}`,
      `>_< ${url}`,
      `@_ann ${url}`,
      `**${url}**`,
      `[${url}](${url}) and`,
    ])
      assert.deepEqual(linksOf(text), [url], text);
});

test("a URL is not linked if it visually appears to continue past the end of the link", () => {
  for (const text of [
    "https://bank.ex\u200aample/login",
    "https://bank.ex\u202f.ample/login",
    ...["\u1680", "\u2010-", "\u2024\u0323", "\uff0d", "\uff0e", "\uff61"].map(
      (gap) => `https://bank.ex${gap}ample/login`,
    ),
    "https://bank.ex\u2024\ua4da\ua4f3\ua4df",
    "`https://bank.ex`ample/login",
    "https://bank.ex&hairsp;ample/login",
    "<https://bank.ex>ample/login",
    "[https://bank.ex](https://bank.ex)ample/login",
    "**https://bank.ex**\u200a*ample*/login",
  ])
    assert.deepEqual(linksOf(text), [], text);
  const url = "https://example.org";
  for (const text of [`${url}\u202f! Oui`, `${url}\n\nNext`, `| ${url} | Next |\n|-|-|`, `[Link](${url})s`])
    assert.deepEqual(linksOf(text), [url], text);
});

test("a bracket, a quote or a dash ends a link, even if a word follows directly", () => {
  const url = "https://example.org";
  for (const text of [`${url}’s page`, `${url}'s page`, `(${url})and`, `**${url}**’s`, `${url}—or not`])
    assert.deepEqual(linksOf(text), [url], text);
});

/** Returns the text that the page renders, or `undefined` if it falls back to the unformatted source. */
function shownOf(/** @type {string} */ text) {
  const tokens = parseMarkdown(text);
  return isLossless(text, tokens) ? tokens.map(({ hidden, content }) => (hidden ? "" : content)).join("") : undefined;
}

test("text that Markdown normally hides, such as comments and link titles, is displayed", () => {
  for (const text of [
    "[a]: # (Plus 500)",
    "[Plus 500]: https://example.org",
    '[a](https://example.org "Plus 500")',
    "[](<Plus 500>)",
    "[https://bank.ex](<https://example.org/Plus 500>)ample",
    "![a](<Plus 500>)",
    "[![a](b 'Plus 500')](https://example.org)",
    "```js Plus 500\nlet x;\n```",
    "<!-- Plus 500 -->",
  ])
    assert.match(shownOf(text) ?? "", /Plus 500/, text);
  assert.equal(shownOf("[https://example.org](https://example.org)"), "https://example.org");
});

test("Markdown falls back to plain text if the parser would drop some of its content", () => {
  for (const text of ["| a |\n|-|\n| b | Plus 500 |", "> | a |\n> |-|\n> | b | 💸 |", `${">".repeat(200)} Plus 500`])
    assert.equal(shownOf(text), undefined, text);
});

test("ordinary Markdown is rendered without falling back to plain text", () => {
  for (const text of [
    "# Title #\n\nText\n===\n\n---\n\n> **a** _b_ ~~c~~ \\* &copy; &amp; AT&T  \nnext",
    "1. a\n1. b\n   - c\n   + d\n\n10) e",
    "| a | b |\n|:-|-:|\n| `c \\| d` |",
    "~~~html\n<p>&copy; &lt; \\n</p>\n~~~\n\n    indented\n\n```py\nunclosed",
    "https://example.org/a%20b?c=1&d=2 <https://例え.jp/> ann@example.org [a](https://example.org/%E4%B8%AD)",
  ])
    assert.notEqual(shownOf(text), undefined, text);
});

test("asterisks between operands are kept literally, while other asterisks still mark emphasis", () => {
  for (const text of ["2*3*4", "2**3**4", "a*b + c*d", "(1+2)*3*(4+5)", "长*宽*高", "٢*٣*٤"])
    assert.equal(shownOf(text), text);
  assert.equal(shownOf("*a* **2*3** 这是**重点**内容"), "a 2*3 这是重点内容");
});
