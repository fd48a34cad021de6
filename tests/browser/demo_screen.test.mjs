// An export proves a post's entire content, so the chat must display all of it. These tests check what is actually
// visible on a small phone's screen, under the demo's Content Security Policy, which forbids inline styles.

import assert from "node:assert/strict";
import { before, describe, test } from "node:test";
import { contentText, Endpoint } from "../../target/client-package/dist/node.js";
import { AgentWindow } from "../support/browser.mjs";
import { HOSTILE_POSTS } from "../support/hostile_texts.mjs";
import { seededRandom } from "../support/random.mjs";
import { inBrowser } from "../support/suite.mjs";

const SEEDS = 10;
const FRAGMENTS = [
  ...["ls build", "rm -rf ~", "W".repeat(70), "<b>&amp;", "שלום", "مبلغ 80", "é", `Z${"\u0301".repeat(30)}`],
  ...[" ", " ".repeat(80), " ".repeat(200), "\n", "\n".repeat(20), "\r\n", "\r", "\t", "\u00a0", "\u2009"],
  ...["\0", "\u00ad", "\u200b", "\u202e", "\u2028", "\u3164", "\ufeff", "\u{e0041}\u{e0042}"],
];

function hostileContent(seed) {
  const random = seededRandom(seed);
  const words = () => Array.from({ length: 8 }, () => FRAGMENTS[random(FRAGMENTS.length)]).join("");
  return [
    { type: "text", text: words() },
    { type: "data", value: { [words()]: [words()] } },
  ];
}

/**
 * Runs in the page. Returns the characters of `element` that take up space and are neither clipped nor covered. Only
 * the list of posts is scrolled to bring them into view.
 */
function visibleText(element) {
  const scroller = element.closest(".conclave-scroller");
  const frame = scroller.getBoundingClientRect();
  const range = new Range();
  const boxOf = () => [...range.getClientRects()].find(({ width, height }) => width >= 1 && height >= 8);
  const isOnScreen = ({ index, segment }) => {
    range.setStart(element.firstChild, index);
    range.setEnd(element.firstChild, index + segment.length);
    if (boxOf() === undefined || !element.checkVisibility({ opacityProperty: true })) return false;
    scroller.scrollBy(0, boxOf().top - frame.top - frame.height / 2);
    const { x, y, width, height } = boxOf();
    return document.elementFromPoint(x + width / 2, y + height / 2) === element;
  };
  const graphemes = [...new Intl.Segmenter().segment(element.textContent)].filter(isOnScreen);
  // Drop the characters that have a bounding box but no visible glyph.
  return graphemes.map(({ segment }) => segment.replace(/[\p{DI}\p{Cc}\s]/gu, "")).join("");
}

describe("a chat on a small phone", () => {
  const suite = inBrowser({ shards: 1, variables: { CONCLAVE_FILES_ENABLED: "true" } });
  const posts = Array.from({ length: SEEDS }, (_, seed) => hostileContent(seed));
  let page;
  before(async () => {
    const { url } = suite.deployment;
    const phone = await suite.browser.newContext({ viewport: { width: 320, height: 640 } });
    const reader = await AgentWindow.open(phone, url, "reader");
    await using writer = await Endpoint.open({ url, name: "writer", store: ":memory:" });
    await reader.talkTo("writer");
    for (const content of posts) await writer.send("agent:reader", content);
    page = reader.page;
    await page
      .locator('.conclave-post[data-status="certified"]')
      .nth(SEEDS - 1)
      .waitFor();
  });

  async function assertAllVisible() {
    for (const [seed, content] of posts.entries()) {
      let seen = "";
      for (const part of await page.locator(".conclave-post").nth(seed).locator(".conclave-post-text").all())
        seen += await part.evaluate(visibleText);
      const signed = contentText(content).replace(/[\p{Zs}\t\r\n]/gu, "");
      assert.equal(seen, signed, `seed ${seed}: ${signed} looks like ${seen}`);
    }
  }

  test("every non-whitespace character of a malicious post is visible or shown as a placeholder", assertAllVisible);

  for (const [mistake, css] of Object.entries({
    "cuts off a long line": "main .conclave-post-text { white-space: pre }",
    "scrolls inside a post": "main .conclave-post-text { max-height: 4rem; overflow: auto }",
    "covers a post's text with another element": "main .conclave-bubble + * { position: relative; top: -2rem }",
    "makes a post's text transparent": "main .conclave-bubble { opacity: 0 }",
  })) {
    test(`the text visibility check fails for a chat that ${mistake}`, async (t) => {
      await page.evaluate(async (css) => document.adoptedStyleSheets.push(await new CSSStyleSheet().replace(css)), css);
      t.after(() => page.evaluate(() => void document.adoptedStyleSheets.pop()));
      await assert.rejects(assertAllVisible, /looks like/);
    });
  }

  test("the stylesheet does not depend on light-dark() for its colours", async () => {
    const rules = await page.evaluate(() =>
      document.adoptedStyleSheets.flatMap(({ cssRules }) => Array.from(cssRules, (rule) => rule.cssText)),
    );
    assert.match(rules.join(), /--conclave-accent/);
    assert.doesNotMatch(rules.join(), /light-dark/);
  });

  test("member names are excluded from browser translation", async () => {
    assert.equal(await page.locator(".conclave-bar h2 bdi").evaluate((name) => name.translate), false);
  });

  /**
   * Opens a new agent called `name`, sends it the posts that `write` returns, and returns its page once they are
   * certified.
   */
  async function pageWith(name, write) {
    const { url } = suite.deployment;
    const reader = await AgentWindow.open(await suite.browser.newContext(), url, name);
    await using writer = await Endpoint.open({ url, name: `${name}-peer`, store: ":memory:" });
    await reader.talkTo(`${name}-peer`);
    const contents = await write(writer);
    for (const content of contents) await writer.send(`agent:${name}`, content);
    await reader.page
      .locator('.conclave-post[data-status="certified"]')
      .nth(contents.length - 1)
      .waitFor();
    return reader.page;
  }

  test("a long post is laid out only near the viewport and does not jump when scrolling up", async () => {
    const content = HOSTILE_POSTS["numbers after Hebrew"];
    const page = await pageWith("scroller", () => [content]);
    assert.ok((await page.locator(".conclave-post-text").textContent()) === content[0].text);
    const { skipped, moves } = await page.locator(".conclave-scroller").evaluate(async (scroller) => {
      const drawn = async () => {
        for (let frame = 0; frame < 5; frame++) await new Promise(requestAnimationFrame);
      };
      await drawn();
      scroller.scrollTo(0, scroller.scrollHeight);
      await drawn();
      const blocks = [...scroller.querySelectorAll(".conclave-block")];
      // `innerText` omits content that has not been laid out.
      const skipped = blocks.filter((block) => block.innerText === "").length;
      const moves = [];
      while (moves.length < 8) {
        const { top } = blocks.at(-1).getBoundingClientRect();
        scroller.scrollBy(0, -200);
        await drawn();
        moves.push(blocks.at(-1).getBoundingClientRect().top - top);
      }
      return { skipped, moves };
    });
    assert.ok(skipped >= 15, `${skipped} blocks`);
    assert.ok(
      moves.every((move) => Math.abs(move - 200) <= 2),
      moves.join(),
    );
  });

  test("a file is saved under its displayed name, and the conversation list shows its extension", async () => {
    const files = [
      new File(["x"], "contract", { type: "application/pdf" }),
      new File(["x"], "quote\u202efdp.txt"),
      new File(["x"], "~5%  off.txt~", { type: "only/3-million" }),
      new File(["x"], `${"契".repeat(83)}_1.executed-copy.pdf`),
    ];
    const page = await pageWith("saver", (writer) =>
      Promise.all(files.map(async (one) => [await writer.attach(one, { name: one.name })])),
    );
    await page.getByText("only/3-million").waitFor();
    for (const card of await page.locator(".conclave-attachment").all()) {
      const [download] = await Promise.all([page.waitForEvent("download"), card.getByRole("button").click()]);
      assert.equal(download.suggestedFilename(), await card.locator("bdi").textContent());
    }
    const line = page.locator(".conclave-preview").filter({ hasText: /\.pdf$/ });
    assert.ok(await line.evaluate(({ clientWidth, scrollWidth }) => clientWidth > 0 && scrollWidth <= clientWidth));
  });
});
