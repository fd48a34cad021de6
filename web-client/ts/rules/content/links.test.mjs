// Which pieces of a text are links.

import assert from "node:assert/strict";
import { test } from "node:test";
import { textBlocks } from "./blocks.ts";
import { markHidden } from "./hidden.ts";
import { linkedBlocks, LINKS_MAX } from "./links.ts";

/** Also checks that linking changes neither the text nor its blocks. */
function linksOf(written) {
  const shown = markHidden(written);
  const blocks = linkedBlocks(shown, LINKS_MAX);
  assert.deepEqual(
    blocks.map((runs) => runs.map(({ text }) => text).join("")),
    textBlocks(shown),
  );
  return blocks.flat().flatMap(({ text, isLink }) => (isLink ? [text] : []));
}

test("a URL is a link, without the punctuation around it", () => {
  for (const url of [
    "https://example.com/a_(b)?c=1#d",
    "HTTP://Example.com:80",
    "https://example.com/@ann/Zürich",
    "http://[::1]:8787/a",
  ])
    for (const text of [url, `(See ${url}).`, `[Your bank](${url})`, `见${url}。谢谢`, `ראה ${url}, תודה`])
      assert.deepEqual(linksOf(text), [url], text);
});

test("only http and https are linked, and only if they are written out", () => {
  const text =
    "javascript:alert(1) data:text/html,x ftp://a.com mailto:a@b.com a@b.com //a.com www.a.com https:a.com xhttp://a.com";
  assert.deepEqual(linksOf(text), []);
});

test("a URL that could be misread stays text", () => {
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

test("no piece of a URL is a link if a block ends inside it", () => {
  const cut = `${"-".repeat(980)}https://bank.example.evil.example ${"-".repeat(1_500)}`;
  assert.match(textBlocks(cut)[0], /https:\/\/bank\.\w+$/);
  assert.deepEqual(linksOf(`${cut}\nhttps://whole.example`), ["https://whole.example"]);
});

test("links are limited in number and in length", () => {
  assert.equal(linksOf("http://a.b\n".repeat(2_800)).length, LINKS_MAX);
  assert.deepEqual(linksOf(`http://a.b/${"(".repeat(31_000)}`), []);
});
