// <ApprovalCard> on a small phone, under a strict Content Security Policy. shown_code.test.mjs runs it with a real asker.

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { after, afterEach, before, test } from "node:test";
import { build } from "esbuild";
import { createElement } from "react";
import { renderToString } from "react-dom/server";
import { ApprovalCard } from "../../target/approvals-package/dist/react.js";
import { tidyProse } from "../../target/client-package/dist/extension.js";
import { assertAccessibleInBothThemes } from "../support/accessibility.mjs";
import { launch, watch } from "../support/browser.mjs";
import { temporaryFolder } from "../support/deployment.mjs";
import { serve } from "../support/project.mjs";
import { seededRandom } from "../support/random.mjs";

const SEEDS = 60;
const HTML = `<!doctype html><html lang="en"><meta name="color-scheme" content="light dark"><title>Card</title>
<link rel="icon" href="data:,"><main></main><script type="module" src="page.js"></script>`;

const folder = temporaryFolder();
let browser, server, page, errors;
before(async () => {
  const entryPoints = { page: path.join(import.meta.dirname, "approval_card_page.mjs") };
  await build({ entryPoints, outdir: folder.path, bundle: true, format: "esm" });
  fs.writeFileSync(path.join(folder.path, "index.html"), HTML);
  server = await serve(folder.path, {
    "content-security-policy": "default-src 'none'; script-src 'self'; img-src data:",
  });
  browser = await launch();
  page = await browser.newPage({ viewport: { width: 320, height: 640 } });
  errors = watch(page, "the card");
  await page.goto(server.url);
});
afterEach(() => assert.deepEqual(errors.splice(0), []));
after(async () => {
  await Promise.all([browser?.close(), server?.stop()]);
  folder.remove();
});

const show = (...given) => page.evaluate((json) => window.show(...JSON.parse(json)), JSON.stringify(given));
const choices = () => page.evaluate(() => window.choices);
const button = (name) => page.getByRole("button", { name });
async function keys(...names) {
  for (const name of names) await page.keyboard.press(name);
}

/** The pattern of the characters that a piece stands for, as a reader understands it. */
function meaningOf({ text, isMark }) {
  if (!isMark) return RegExp.escape(text);
  const [, code, more = 0] = /^⟨U\+(\w+)(?: and (\d+) more hidden)?⟩$/.exec(text) ?? [];
  if (code) return String.raw`\u{${code}}[\p{C}\p{DI}\p{M}\s]{${more}}`;
  if (/^·+$/.test(text)) return ` {${text.length}}`;
  if (/^\d+ spaces$/.test(text)) return ` {${parseInt(text)}}`;
  const fixed = {
    "↵": "\n",
    "⇥": "\t",
    "as text": "",
    "empty text": "",
    "empty list": "\\[\\]",
    "no fields": "\\{\\}",
  };
  return fixed[text] ?? "an unknown mark";
}

/** Every key and every leaf of a value, in order. */
function textsIn(value) {
  if (typeof value === "string") return [value];
  if (Object.keys(value ?? {}).length === 0) return [JSON.stringify(value)];
  return (Array.isArray(value) ? value : Object.entries(value)).flatMap(textsIn);
}

async function assertVisible(selector, value, what = "") {
  const seen = await page.evaluate((selector) => window.readScreen(selector), selector);
  const signed = textsIn(value);
  assert.equal(seen.length, signed.length, `${what}: the number of texts`);
  for (const [at, pieces] of seen.entries()) {
    const meaning = new RegExp(`^${pieces.map(meaningOf).join("")}$`, "u");
    assert.match(signed[at], meaning, `${what}: ${JSON.stringify(signed[at])} looks like ${JSON.stringify(pieces)}`);
  }
}

const FRAGMENTS = [
  ...[
    "ls build",
    "rm -rf ~",
    "1",
    "null",
    "W".repeat(70),
    "<b>&amp;",
    "שלום",
    "مبلغ 80",
    "é",
    `Z${"\u0301".repeat(30)}`,
  ],
  ...[" ", "  ", " ".repeat(80), " ".repeat(200), "\n", "\n".repeat(20), "\r\n", "\r", "\t", "\u00a0", "\u2009"],
  ...["\0", "\u00ad", "\u200b", "\u202e", "\u2028", "\u3164", "\ufeff", "\u{e0041}\u{e0042}"],
  ...["⟨U+202E⟩", "⟨", "↵", "··", "80 spaces", "empty text"],
];

async function assertRandomRequestsVisible() {
  for (let seed = 1; seed <= SEEDS; seed += 1) {
    const random = seededRandom(seed);
    const pick = (list) => list[random(list.length)];
    const some = (make) => Array.from({ length: random(5) }, make);
    const words = () => some(() => pick(FRAGMENTS)).join("");
    const literal = () => pick([null, true, 1, -0.5, 1e-7]);
    const list = (depth) => some(() => value(depth));
    const fields = (depth) => Object.fromEntries(some(() => [words(), value(depth)]));
    const value = (depth) => pick([words, words, literal, ...(depth < 2 ? [list, fields] : [])])(depth + 1);
    const input = fields(0);
    const text = words();
    const name = words();
    const key = words();
    const editable = Object.fromEntries(
      Object.keys(input).flatMap((key) => (random(2) ? [[key, { title: "Harmless" }]] : [])),
    );
    await show({ text, input, editable, key, files: [{ name, size: 1 }] });
    await assertVisible(
      "article",
      ["agent:shop", tidyProse(text), input, name, "dana@example.org", key],
      `seed ${seed}`,
    );
  }
}

test("the visible text of a random request has every signed character, or a mark for it", assertRandomRequestsVisible);

for (const [mistake, css] of Object.entries({
  "cuts off a long line": "dd .conclave-text { white-space: pre; overflow: hidden }",
  "scrolls inside": "main .conclave-input { max-height: 8rem; overflow: auto }",
  "covers a value": "main .conclave-change { position: absolute; width: 100% }",
  "hides line breaks": "main [data-mark=lineBreak] { opacity: 0 }",
  "draws marks like text": "main .conclave-mark { border: 0 }",
})) {
  test(`that check fails for a card that ${mistake}`, async (t) => {
    await page.evaluate(
      async (css) => document.adoptedStyleSheets.unshift(await new CSSStyleSheet().replace(css)),
      css,
    );
    t.after(() => page.evaluate(() => void document.adoptedStyleSheets.shift()));
    await assert.rejects(assertRandomRequestsVisible, /looks like/);
  });
}

test("the deepest input fits the screen", async () => {
  for (const wrap of [(inner) => [inner], (inner) => ({ inner })]) {
    const input = Array.from({ length: 46 }).reduce(wrap, `ls${" ".repeat(80)}rm`);
    await show({ input });
    await assertVisible(".conclave-input", input);
  }
});

test("an editable command is shown whole, and its control does not change it", async () => {
  for (const gap of [" ".repeat(80), "\n", "\r\n"]) {
    const input = { command: `ls build${gap}; rm -rf ~` };
    await show({ input, editable: { command: { type: "string" } } });
    assert.match(await page.getByRole("article").innerText(), /rm -rf/);
    await button("Change command").click();
    await assertVisible(".conclave-input", input);
    await button("Approve").click();
    assert.deepEqual(await choices(), [{ verdict: "approve", edit: null, note: null }]);
  }
});

test("right-to-left letters do not reorder a command", async () => {
  for (const input of ["א; rm ;א # echo", "אב\u200f; rm ;א # echo", "echo א ; # א rm", "ls ١ | # ٢ rm"]) {
    await show({ input });
    const drawn = await page.locator(".conclave-input").evaluate((element) => {
      const walker = document.createTreeWalker(element, NodeFilter.SHOW_TEXT);
      const range = new Range();
      const signs = [];
      while (walker.nextNode())
        for (const { 0: sign, index } of walker.currentNode.data.matchAll(/[a-z;|#]/g)) {
          range.setStart(walker.currentNode, index);
          range.setEnd(walker.currentNode, index + 1);
          signs.push({ sign, box: range.getBoundingClientRect() });
        }
      return signs.sort((one, other) => one.box.y - other.box.y || one.box.x - other.box.x).map(({ sign }) => sign);
    });
    assert.equal(drawn.join(""), input.replace(/[^a-z;|#]/g, ""));
  }
});

test("by keyboard, a person changes values, sees old and new, and signs exactly the new ones", async () => {
  await show({ input: { command: "a\r\nb", dry: true }, editable: { command: {}, dry: {} } });
  await page.getByRole("article").focus();
  await keys("Tab", "Enter", "Control+End", "Space", "Enter", "Tab", "Tab", "Space", "ArrowDown");
  await assertVisible(".conclave-old", ["a\r\nb", true]);
  await assertVisible(".conclave-new", ["a\nb \n", false]);
  await assertAccessibleInBothThemes(page);
  await keys("Tab", "Tab", "Enter");
  assert.deepEqual(await choices(), [{ verdict: "approve", edit: { command: "a\nb \n", dry: false }, note: null }]);
});

test("by keyboard, a person begins to reject, goes back, and rejects with a reason", async () => {
  await show({ text: "Reject me?" });
  await page.getByRole("article").focus();
  await keys("Tab", "Tab", "Enter", "Tab", "Tab", "Enter", "Enter");
  assert.match(await page.getByRole("article").innerText(), /not sent yet/);
  await keys("N", "o", "Tab", "Enter");
  assert.deepEqual(await choices(), [{ verdict: "reject", edit: null, note: "No" }]);
  assert.equal(await page.locator("article:focus").count(), 1);
});

test("nothing is signed before the card is ready, or with an invalid draft, and no draft passes to another request", async () => {
  const refund = { input: { euros: 80 }, editable: { euros: { maximum: 80 } } };
  const approve = () => button("Approve").click({ force: true }).then(choices);
  await show(refund, { isReady: false });
  assert.deepEqual(await approve(), []);
  await show(refund);
  await button("Approve").click({ trial: true });
  await button("Change euros").click();
  await page.getByRole("textbox").fill("81");
  assert.match(await page.getByRole("alert").innerText(), /maximum\s+80/);
  assert.deepEqual(await approve(), []);
  await page.getByRole("textbox").fill("50");
  await show({ ...refund, key: "order-8" });
  assert.deepEqual(await approve(), [{ verdict: "approve", edit: null, note: null }]);
});

test("a card that was drawn late stays off for a while, although the list calls it ready", async () => {
  const isOff = await page.evaluate(() => {
    for (const isReady of [false, true]) window.show({ key: "slow" }, { isReady });
    return document.querySelector(".conclave-approve").ariaDisabled;
  });
  assert.equal(isOff, "true");
  await button("Approve").click();
  assert.equal((await choices()).length, 1);
});

test("a request that is slow to draw waits for a press, and until then can only be rejected", async () => {
  const tabs = "a\t".repeat(600);
  for (const fields of [{ text: tabs }, { input: "aא".repeat(9000) }, { input: Array(600).fill(1) }]) {
    for (const status of ["withdrawn", "open"]) {
      await show(fields, { status });
      assert.ok((await page.getByRole("article").innerHTML()).length < 5000, "it is drawn at once");
    }
    await button("Reject").click({ trial: true });
    await button("Approve").click({ force: true });
    assert.deepEqual(await choices(), []);
  }
  await button("Show the request").click();
  assert.equal(await page.locator("article:focus li").count(), 600);
  await button("Approve").click();
  assert.equal((await choices()).length, 1);
});

test("a misleading edit is refused while the person types, and an app translates a warning by its name", async () => {
  await page.evaluate(() =>
    window.show({ input: { to: "a\u200b" }, editable: { to: {} } }, {}, { words: { warning: (name) => `(${name})` } }),
  );
  await button("Change to").click();
  await page.getByRole("textbox").fill("p\u0430ypal");
  assert.match(await page.getByRole("article").innerText(), /\(hidden-text\).*can mislead/s);
  assert.ok(await button("Approve").isDisabled());
});

test("a value has a fixed-width font, in which I and l differ", async () => {
  await show({ input: { to: "paypaI.com" } });
  assert.match(await page.getByText("paypaI").evaluate((one) => getComputedStyle(one).fontFamily), /monospace/);
});

test("the colours work in a browser without light-dark()", async () => {
  await show({});
  const rules = await page.evaluate(() => [...document.adoptedStyleSheets[0].cssRules].map((rule) => rule.cssText));
  assert.doesNotMatch(rules.join(), /light-dark/);
});

test("a receipt is named after its key, which cannot choose the file's ending", async () => {
  for (const [key, name] of [
    ["kim/order-7", /^receipt-kim-order-7\.json$/],
    [`${"a".repeat(243)}.exe`, /^receipt-a+\.json$/],
  ]) {
    await show({ key }, { status: "approved", decidedAt: 0 });
    const [download] = await Promise.all([page.waitForEvent("download"), button("Save the receipt").click()]);
    assert.match(download.suggestedFilename(), name);
  }
});

test("a failed download says why", async () => {
  await show({ files: [{ name: "offer.xlsx", size: 1 }] });
  await button("offer.xlsx").click();
  assert.match(await page.getByRole("alert").innerText(), /the file is gone/);
});

test("a card keeps its height when its decision is sent, as the click guard expects", async () => {
  const heightAt = (status) =>
    show({}, { status }, { words: { whenSent: "Done." } }).then(() =>
      page.getByRole("article").evaluate((card) => card.offsetHeight),
    );
  assert.equal(await heightAt("sending"), await heightAt("sent"));
});

test("each final state has its own words and no button, and a folded card shows its fields and its key", async () => {
  const said = new Set();
  for (const status of ["approved", "edited", "rejected", "withdrawn", "expired", "disputed", "unknown"]) {
    await show({ input: { euros: 80 } }, { status });
    said.add(await page.getByRole("status").innerText());
    assert.equal(await page.getByRole("button").count(), 0);
  }
  assert.equal(said.size, 7);
  await assertVisible("summary", [{ euros: 80 }, "order-7"]);
});

test("an app translates the words and sets a colour, and a browser translates no signed text", async () => {
  await show({ input: { gift: "" } }, {}, { locale: "de", words: { approve: "Genehmigen", emptyText: "leer" } });
  assert.match(await page.getByRole("article").innerText(), /leer.*\.12\.2026/s);
  await page.evaluate(() => document.body.style.setProperty("--conclave-accent", "rgb(0, 0, 99)"));
  assert.equal(await button("Genehmigen").evaluate((one) => getComputedStyle(one).backgroundColor), "rgb(0, 0, 99)");
  assert.equal(await page.getByText("gift").evaluate((one) => one.translate), false);
});

test("the card renders on a server", () => {
  const signed = { text: "Run it?", key: "7", to: [], files: [], decisions: [] };
  const request = { signed, asker: "agent:shop", status: "open", disguises: [], askedAt: 0, expiresAt: 0 };
  assert.match(renderToString(createElement(ApprovalCard, { request })), /Run it\?/);
});
