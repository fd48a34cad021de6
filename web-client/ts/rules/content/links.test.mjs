// Tests which parts of a text become links.

import assert from "node:assert/strict";
import { test } from "node:test";
import { AMBIGUOUS_URLS, punctuatedUrls } from "../../../../tests/support/punctuated_urls.mjs";
import { splitIntoBlocks } from "./text_blocks.ts";
import { markHidden } from "./hidden_text.ts";
import { splitIntoLinkedBlocks, LINKS_MAX } from "./links.ts";

/** Returns the links in a text, and asserts that linking changes neither the text nor its split into blocks. */
function linksOf(written) {
  const shown = markHidden(written);
  const blocks = splitIntoLinkedBlocks(shown, LINKS_MAX);
  assert.deepEqual(
    blocks.map((runs) => runs.map(({ text }) => text).join("")),
    splitIntoBlocks(shown),
  );
  return blocks.flat().flatMap(({ text, isLink }) => (isLink ? [text] : []));
}

test("a URL is linked without its surrounding punctuation", () => {
  for (const url of [
    "https://example.com/a_(b)?c=1#d",
    "HTTP://Example.com:80",
    "https://example.com/@ann/Zürich",
    "http://[::1]:8787/a",
  ])
    for (const text of [url, `(See ${url}).`, `[Your bank](${url})`, `见${url}。谢谢`, `ראה ${url}, תודה`])
      assert.deepEqual(linksOf(text), [url], text);
});

test("a link excludes trailing sentence punctuation but keeps punctuation inside the URL", () => {
  for (const { text, url } of punctuatedUrls("https://example.org/wiki/Help:Links_(web)"))
    assert.deepEqual(linksOf(text), [url], text);
});

test("a link excludes the Markdown delimiters that close an emphasis or code span", () => {
  const marks = ["*", "**", "***", "_", "__", "~", "~~", "||", "`", "``", "**_", "**`"];
  for (const url of ["https://example.org/offer", "https://example.org"])
    for (const opening of marks) {
      const closing = [...opening].reverse().join("");
      for (const text of [
        `${opening}${url}${closing}`,
        `(${opening}${url}${closing}), or not`,
        `${opening}${url}.${closing}`,
        `${opening}See [this](${url})${closing}`,
        `${opening}This${closing} is ${opening}${url}${closing}'s page`,
        `见${opening}${url}${closing}。谢谢`,
      ])
        assert.deepEqual(linksOf(text), [url], text);
    }
  const urls = ["https://a.example/1", "https://b.example/2"];
  assert.deepEqual(linksOf(`**${urls[0]}**を *or **${urls[1]}** too*`), urls);
});

test("a link excludes closing delimiters when emphasis touches adjacent words or spans lines", () => {
  const url = "https://example.org/offer";
  const host = "https://example.org";
  for (const text of [`**See\n${host}**`, `请看*这里${host}*`, `**🎉 ${host}**`, `_See ${host}._`])
    assert.deepEqual(linksOf(text), [host], text);
  for (const text of [`URL=\`${url}\``, `Link**${url}**`, `Link:_${url}_`, `*${url}*を見て`])
    assert.deepEqual(linksOf(text), [url], text);
});

test("a URL is not linked if ending the link early could change its address", () => {
  const others = ["~5 https://example.org/a~", "|a https://example.org/a|b|", "**See\nhttps://example.org/a**"];
  for (const text of [...AMBIGUOUS_URLS, ...others]) assert.deepEqual(linksOf(text), [], text);
});

test("an unmatched Markdown delimiter before a URL does not shorten the link", () => {
  const video = "https://youtu.be/dQw4w9WgXc_";
  for (const [before, url] of [
    ...["^_^", "-_-", ">_<", "*_*", "@_ann", "мой_файл", "`_id`", '"_"'].map((stray) => [stray, video]),
    ["the _id field", "https://docs.python.org/3/x.html#object.__init__"],
    ["f(**kwargs)", "https://example.org/src/**/x.js"],
  ])
    assert.deepEqual(linksOf(`${before} ${url}`), [url], before);
});

test("Markdown delimiter characters that are part of a URL stay in the link", () => {
  for (const url of [
    "https://example.org/watch?v=abc_",
    "https://example.org/search?q=a*",
    "https://example.org/~ann/notes.txt~",
    "https://example.org/web/*/page",
    "https://example.org/pkg/__init__.py",
    "https://example.org/wiki/Rust_(language)",
    "https://example.org/wiki/東京_大学",
  ])
    for (const text of [url, `_${url}_`, `*${url}*`, `**${url}**`, `\`${url}\``, `_a_ *b* c_d * ${url}`, `_a\n${url}`])
      assert.deepEqual(linksOf(text), [url], text);
});

test("a URL is not linked if it appears to continue past where the link would end", () => {
  const thin = [..."\u2006\u2008\u2009\u200a\u202f\u205f", "\u202f\u202f", "\u200a\u200e", ".\u200a", "\u200a."];
  const invisible = [..."\xad\u200b\u200e\u2060\ufeff"];
  const likePunctuation = [..."\u1680\u2010\u2024\uff0d\uff0e\uff61", "\u2010-", "\u2010\u2010", "\u2024\u0323"];
  for (const separator of [...thin, ...invisible, ...likePunctuation])
    assert.deepEqual(linksOf(`https://bank.ex${separator}ample/login`), [], escape(separator));
  for (const text of [
    "https://bank.example/log\u200ain",
    "https://bank.example/\u200ahttps://evil.example",
    "https://bank.ex\u2024\ua4da\ua4f3\ua4df",
    "`https://bank.ex`ample/login",
    "**https://bank.ex**ample/login",
    "https://example.org/a`b",
  ])
    assert.deepEqual(linksOf(text), [], text);
});

test("a URL followed by a visible space or by typographic punctuation is still linked", () => {
  const url = "https://example.org";
  for (const text of [`${url}\xa0ici`, `«\u202f${url}\u202f» ici`, `${url}\u202f! Oui`, `${url}—or not`, `${url}’s`])
    assert.deepEqual(linksOf(text), [url], text);
});

test("only URLs with an explicit http:// or https:// scheme are linked", () => {
  const text =
    "javascript:alert(1) data:text/html,x ftp://a.com mailto:a@b.com a@b.com //a.com www.a.com https:a.com xhttp://a.com";
  assert.deepEqual(linksOf(text), []);
});

test("a URL that could mislead the reader about its destination is not linked", () => {
  for (const url of [
    "https://bank.example@evil.example",
    "https://bank.example:443@evil.example",
    "https://b\u0430nk.example",
    "https://bank.example\u2215login.evil.example",
    "https://0x7f.1",
    "https://bank.\u200bexample",
    "https://evil.example/\u202eelpmaxe.knab",
    "https://evil.example/א/https://bank.example",
    "https://bank.example/a\\..\\b",
  ])
    assert.deepEqual(linksOf(url), [], url);
});

test("a URL that is split across text blocks is not linked", () => {
  const cut = `${"-".repeat(980)}https://bank.example.evil.example ${"-".repeat(1_500)}`;
  assert.match(splitIntoBlocks(cut)[0], /https:\/\/bank\.\w+$/);
  assert.deepEqual(linksOf(`${cut}\nhttps://whole.example`), ["https://whole.example"]);
});

test("the number of links and the length of each link are limited", () => {
  assert.equal(linksOf("http://a.b\n".repeat(2_800)).length, LINKS_MAX);
  assert.deepEqual(linksOf(`http://a.b/${"(".repeat(31_000)}`), []);
});

test("a URL of more than 2,000 characters is not linked", () => {
  assert.deepEqual(linksOf("https://example.com/".padEnd(2_001, "a")), []);
});
