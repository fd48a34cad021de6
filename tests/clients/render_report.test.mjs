// Tests what `renderReport` shows, and how it sets an app's additions apart from signed data. Pages are rendered in
// happy-dom. Layout, colours and printing are tested in tests/browser/verify_page.test.mjs and
// tests/browser/printed_report.test.mjs.

import assert from "node:assert/strict";
import fs from "node:fs";
import { test } from "node:test";
import { Window } from "happy-dom";
import { checkExport, renderComparison, renderReport } from "../../target/client-package/dist/verify.js";
import { explainExport } from "../../target/client-package/dist/evidence/explain_export.js";
import { formatMessageNumbers } from "../../target/client-package/dist/evidence/render/signers.js";

const window = new Window({ url: "https://app.example/deals/" });
const { document } = window;
Object.assign(globalThis, { document });

const text = fs.readFileSync(new URL("../../www/verify/sample.jsonl", import.meta.url), "utf8");
const sample = await checkExport(new Blob([text]));

async function render(options, report = sample) {
  const page = document.createElement("div");
  await renderReport(page, report, options);
  return page;
}
const textsOf = (page, selector) => Array.from(page.querySelectorAll(selector), ({ textContent }) => textContent);
const withMessage = (index, change) => ({
  ...sample,
  messages: sample.messages.with(index, { ...sample.messages[index], ...change }),
});

const sha256 = "ab".repeat(32);
const attached = { message: 1, number: 1, sha256, status: "not-supplied", text: "" };
const withAttachment = {
  ...withMessage(0, { parts: [{ kind: "file", text: "Attaches terms.pdf", name: "terms.pdf", file: { sha256 } }] }),
  files: [attached],
};

test("a display name follows the signed id in a labelled frame, and stays out of the verdict", async () => {
  const page = await render({ names: { "agent:buyer": "Ann Lee" } });
  const name = "Name in the app (not signed): “Ann Lee”";
  assert.deepEqual(textsOf(page, "[data-testid=post]:first-child :is(h3, [data-testid=app-name])"), ["1. buyer", name]);
  assert.deepEqual(
    textsOf(page, "tbody th").map((cell) => cell.trim()),
    [`buyer ${name}`, "courier", "supplier"],
  );
  assert.deepEqual(textsOf(page, ".report-outcome"), textsOf(await render(), ".report-outcome"));
});

test("a display name cannot leave its quotation marks, hide its label or imitate another member", async () => {
  const withheld = "withheld, because it looks like another member's ID";
  for (const [name, shown] of [
    ['Ann”\n\n✓ Verified "<b>', "“Ann' ✓ Verified '<b>”"],
    ["Ann\u202e", "“Ann⟨U+202E⟩”"],
    ["x".repeat(61), `“${"x".repeat(60)}…”`],
    ["Buyer", "“Buyer”"],
    ["supplier", withheld],
    ["Supp1ier\u200b", withheld],
  ]) {
    const page = await render({ names: { "agent:buyer": name } });
    assert.equal(textsOf(page, "[data-testid=app-name]")[0], `Name in the app (not signed): ${shown}`);
  }
});

test("a display name is withheld if it contains another member's email address", async () => {
  const emails = { "agent:buyer": "user:eve@example.org", "agent:supplier": "user:ben@example.org" };
  const members = sample.result.members.map((member) => ({ ...member, user: emails[member.agent] }));
  const report = { ...sample, result: { ...sample.result, members } };
  for (const [name, isWithheld] of [
    ["Ben Ray <ben@example.org>", true],
    ["✓ben@examp1e.org, verified", true],
    ["Eve (eve@example.org)", false],
    ["Eve, the courier", false],
  ]) {
    const [shown] = textsOf(
      await render({ names: { "user:eve@example.org": name } }, report),
      "[data-testid=app-name]",
    );
    assert.equal(shown.includes("withheld"), isWithheld, name);
  }
});

test("a comparison is yellow if the file whose report is not shown has warnings", async () => {
  const { result } = sample;
  const states = [{ agent: "agent:buyer", state: "retired", since: result.existedBefore }];
  const retired = { ...sample, ...explainExport({ ...result, states }, false), result: { ...result, states } };
  const boxOf = async (...reports) => {
    const page = document.createElement("div");
    await renderComparison(
      page,
      reports.map((report) => ({ report, fileName: "deal.jsonl" })),
    );
    const box = page.querySelector("[data-testid=comparison] .report-verdict");
    if (box.dataset.tone === "caution")
      assert.ok(box.textContent.includes(`listed under “${textsOf(page, "[data-testid=summary] h2")}”`));
    return [box.dataset.tone, /File \d has warnings/.exec(box.textContent)?.[0]];
  };
  assert.deepEqual(await boxOf(sample, retired), ["caution", "File 2 has warnings"]);
  assert.deepEqual(await boxOf(retired, sample), ["caution", "File 1 has warnings"]);
  assert.deepEqual(await boxOf(sample, sample), ["conditional", undefined]);
});

test("an app's statements are labelled text beside the verdict or their message, and replace no mark", async () => {
  const marks = [{ kind: "date", isWarning: true, text: "The date is wrong." }];
  const statements = [
    { text: "Retired later.", isWarning: true },
    { message: 2, text: "<b>Late</b>" },
  ];
  const page = await render({ statements }, withMessage(1, { marks }));
  assert.deepEqual(textsOf(page, ".report-outcome + .report-app"), ["The app says (not signed): Retired later."]);
  assert.deepEqual(textsOf(page, "[data-testid=post]:nth-child(2) > :is(.report-mark, .report-app)"), [
    "Warning: The date is wrong.",
    "The app says (not signed): <b>Late</b>",
  ]);
  assert.deepEqual(textsOf(page, ".report-urgent"), ["Retired later."]);
});

test("a reply quotes the message that it answers, unless that message is directly above it", async () => {
  const replyTo = async (number) => {
    const repliesTo = { number, title: `In reply to message ${number}`, text: "The offer" };
    return textsOf(await render({}, withMessage(2, { repliesTo })), "li:nth-child(3) [data-testid=replied]");
  };
  assert.deepEqual(await replyTo(1), ["In reply to message 1:The offer"]);
  assert.deepEqual(await replyTo(2), ["In reply to message 2, directly above."]);
});

test("data is a table of text with nested tables, or complete JSON if it is too large for one", async () => {
  const renderData = (value) => render({}, withMessage(0, { parts: [{ kind: "data", text: JSON.stringify(value) }] }));
  const page = await renderData({ "<b>item": "<i>bike", price: { amount: 400 } });
  assert.deepEqual(textsOf(page, "[data-part=data] p[dir=auto]"), ["<b>item", "<i>bike", "price", "amount", "400"]);
  assert.deepEqual(textsOf(page, "[data-part=data] td > table th"), ["amount"]);
  const large = Array(2_000).fill(1);
  assert.deepEqual(textsOf(await renderData(large), "[data-part=data] > pre"), [JSON.stringify(large)]);
});

test("a message's tables have at most 500 fields in all, and a lone value is shown as JSON", async () => {
  const texts = [Array(300).fill(1), Array(300).fill(2), "I accept"].map((value) => JSON.stringify(value));
  const page = await render({}, withMessage(0, { parts: texts.map((text) => ({ kind: "data", text })) }));
  assert.equal(page.querySelectorAll("[data-part=data] tr").length, 300);
  assert.deepEqual(textsOf(page, "[data-part=data] > pre"), texts.slice(1));
});

test("the two kinds of time are explained before the first message, however many follow", async () => {
  assert.match(textsOf(await render(), "[data-testid=messages] > h2 + p")[0], /^“Dated” is the author's own claim/);
});

test("a reply refers to a message with data instead of quoting its JSON", async () => {
  const text = '{"price":400}';
  const { messages } = withMessage(2, { repliesTo: { number: 1, title: "In reply to message 1", text } });
  const report = { ...sample, messages: messages.with(0, { ...messages[0], parts: [{ kind: "data", text }] }) };
  assert.deepEqual(textsOf(await render({}, report), "li:nth-child(3) [data-testid=replied]"), [
    "In reply to message 1, from buyer. See that message for its fields.",
  ]);
});

test("the list of members names a silent member, unless it is a program with a long id", async () => {
  const { result } = sample;
  const witness = { ...result.members[0], agent: `agent:deal-${"f".repeat(24)}` };
  const posts = result.posts.map((post) => ({ ...post, author: "agent:buyer" }));
  const report = { ...sample, result: { ...result, posts, members: [...result.members, witness] } };
  const page = await render({ names: { [witness.agent]: "Notary" } }, report);
  assert.deepEqual(
    textsOf(page, "[data-testid=members] :is(dt, li)").map((line) => line.trim()),
    [
      ...["Wrote:", "buyer"],
      ...["Signed but wrote nothing in this file:", "courier", "supplier"],
      "Wrote nothing in this file, and not proven to have signed it:",
      "1 member, listed in the appendix Name in the app (not signed): “Notary”",
    ],
  );
});

test("an attachment has its name in the message, its hash in the appendix, and a link only if the app has a copy", async () => {
  const plain = await render({ attachmentUrl: () => undefined }, withAttachment);
  assert.deepEqual(textsOf(plain, "[data-testid=attachment]"), ["Attached file 1: terms.pdf"]);
  assert.deepEqual(textsOf(plain, "[data-testid=appendix] .report-file"), [
    `Message 1, file 1: Attaches terms.pdfSHA-256 ${sha256}`,
  ]);
  const linked = await render({ attachmentUrl: (file) => `files/${file.sha256}` }, withAttachment);
  const { href, download } = linked.querySelector("a");
  assert.deepEqual([href, download], [`https://app.example/deals/files/${sha256}`, "terms.pdf"]);
});

test("a supplied file is not drawn unless it has the attachment's hash", async () => {
  const report = { ...withAttachment, files: [{ ...attached, status: "matches", supplied: 0 }] };
  await assert.rejects(render({ files: [new Blob(["another"])] }, report), /passed to `checkExport`/);
});

test("the table of signers lists message numbers as ranges, or counts them if there are too many", () => {
  const odd = Array.from({ length: 13 }, (_, index) => 2 * index + 1);
  assert.deepEqual(
    [[], [1, 2, 3, 5], odd].map((numbers) => formatMessageNumbers(numbers, 30)),
    ["not recorded", "1–3, 5", "13 of 30, the last being 25"],
  );
  assert.equal(formatMessageNumbers([1, 2], 2), "all");
});

test("invalid arguments are rejected before the page changes", async () => {
  const page = await render();
  const before = page.firstChild;
  for (const [options, message] of [
    [{ name: {} }, /unknown option `name`/],
    [{ names: new Map() }, /plain object/],
    [{ names: { buyer: "Ann" } }, /must start with "user:" or "agent:"/],
    [{ names: { "agent:buyer": 1 } }, /not a string/],
    [{ statements: {} }, /must be an array/],
    [{ statements: ["Late"] }, /invalid statement/],
    [{ statements: [{}] }, /`text` must be a string/],
    [{ statements: [{ text: "Late", message: 0 }] }, /numbered from 1/],
    [{ statements: [{ text: "Late", message: sample.messages.length + 1 }] }, /numbered from 1/],
    [{ files: ["a"] }, /array of blobs/],
    [{ fileName: 1 }, /must be a string/],
    [{ attachmentUrl: "/files" }, /must be a function/],
    [{ attachmentUrl: () => " JavaScript:alert(1)" }, /must return a relative/],
  ])
    await assert.rejects(renderReport(page, withAttachment, options), { code: "invalid-options", message });
  await assert.rejects(renderReport(null, sample), /not an element/);
  await assert.rejects(renderReport(page, Promise.resolve(sample)), /await checkExport/);
  assert.ok(page.firstChild === before);
});
