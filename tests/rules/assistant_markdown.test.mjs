// Where the links in the assistant template's Markdown end. web-client/ts/rules/content/links.test.mjs tests plain
// text.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parseMarkdown } from "../../apps/cli/init/templates/assistant/src/markdown_tokens.ts";

/** Also checks that the drawn tokens still form a tree. */
function linksOf(/** @type {string} */ text) {
  const drawn = parseMarkdown(text).filter(({ hidden }) => !hidden);
  const links = drawn.filter(({ type }) => type === "link_open");
  assert.equal(drawn.filter(({ type }) => type === "link_close").length, links.length);
  return links.map((token) => token.attrGet("href"));
}

test("a link ends before the marks that close its emphasis", () => {
  const url = "https://example.org/offer";
  for (const mark of ["*", "**", "_", "__", "~~"])
    for (const after of ["", ": a gift", "。谢谢", "\nNext"])
      assert.deepEqual(linksOf(`${mark}See ${url}${mark}${after}`), [url], mark + after);
  assert.deepEqual(linksOf(`**${url}**を`), [url]);
});

test("marks that belong to a URL stay in its link", () => {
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

test("a URL stays text if it seems to continue beyond the place where its link would end", () => {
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
