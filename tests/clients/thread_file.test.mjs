// The checker of a thread's export: the recorded files, a change of every field, and the report's words.

import assert from "node:assert/strict";
import fs from "node:fs";
import { describe, test } from "node:test";
import { readContent } from "../../target/client-package/dist/node.js";
import {
  checkExport,
  checkFile,
  exitStatusOf,
  reportText,
  verify,
  verifyApproval,
} from "../../target/client-package/dist/verify.js";
import { changesOf } from "../support/json_changes.mjs";
import {
  ann,
  ask,
  ben,
  canonical,
  cem,
  end,
  minute,
  NAMED_QUOTE,
  QUOTE,
  registry,
  shop,
} from "../support/receipts.mjs";
import { dated, FakeThread, minuteMs, part, recordOf } from "../support/thread_files.mjs";

const vector = (file) => fs.readFileSync(new URL(`../vectors/threads/${file}`, import.meta.url));
const check = (file, options) => checkFile(new Blob([file]), { key: registry.key, ...options });
const recorded = (name) => check(vector(`${name}.jsonl`));
const marksOf = ({ messages }) => messages.map(({ marks }) => marks.map(({ text }) => text).join(" "));

const deal = new FakeThread();
const hello = deal.say(ben, "Hello");
const complete = vector("complete.jsonl");

describe("the format", () => {
  test("each recorded export has its recorded verdict, and a false one shows none of its claims", async () => {
    const cases = JSON.parse(vector("cases.json"));
    assert.ok(cases.length > 40);
    for (const { file, fingerprint, warnings, problem, exit } of cases) {
      const report = await check(vector(file), { key: fingerprint });
      const found = [report.thread?.warnings, report.technical?.split(":")[0], exitStatusOf(report)];
      assert.deepEqual(found, [warnings, problem, exit], file);
      if (problem) assert.doesNotMatch(reportText(report), /ann@|million|deal-17/, file);
    }
  });

  test("no byte of a recorded export can change", async () => {
    // Every byte of the last line, which the timestamp does not cover, and a sample of the others.
    const file = vector("countersigned.jsonl");
    const last = file.lastIndexOf("\n", -2);
    for (const at of file.keys())
      if (at >= last || at % 101 === 0)
        assert.equal((await check(file.with(at, file[at] ^ 1))).verdict, "failed", `${at}`);
    for (let at = 0; at < file.length - 1; at = file.indexOf("\n", at) + 1)
      for (const cut of [at, at + 30]) assert.equal((await check(file.subarray(0, cut))).verdict, "failed", `${cut}`);
  });

  test("no field of the header or of a message can change, even if the forger has the file dated again", async () => {
    const [header, message] = deal
      .file([hello], [])
      .split("\n", 2)
      .map((line) => JSON.parse(line));
    const forgeries = [
      ...Array.from(changesOf(header), (changed) => [changed, message]),
      ...Array.from(changesOf(message), (changed) => [header, changed]),
    ];
    assert.ok(forgeries.length > 300);
    for (const lines of forgeries) {
      const text = lines.map((line) => `${canonical(line)}\n`).join("");
      assert.equal((await check(dated(text))).verdict, "failed", text);
    }
  });

  test("harmless damage is undone, and a huge file or line is refused", async () => {
    const mailed = await check(Buffer.from(`\ufeff${complete.toString().replaceAll("\n", "\r\n\r\n")}`, "utf16le"));
    assert.deepEqual([mailed.verdict, mailed.remarks.length], ["verified", 1]);
    const huge = await checkFile(new Blob([complete, ...Array(129).fill(new Blob([new Uint8Array(1 << 20)]))]));
    assert.match(huge.headline, /too large/);
    for (const message of ["[".repeat(100_000) + "]".repeat(100_000), `["${"a".repeat(1 << 19)}"]`]) {
      const file = `${complete.toString().split("\n")[0]}\n{"kind":"thread_message","message":${message}}\n`;
      assert.match((await check(file)).technical, /^malformed: Line 2/);
    }
  });

  test("the check reports its progress, and ends with its signal", async () => {
    const stop = new AbortController();
    const onProgress = ({ posts }) => posts === 1 && stop.abort(new Error("enough"));
    await assert.rejects(check(complete, { signal: stop.signal, onProgress }), /enough/);
  });

  test("the checkers of other files say what this one is", async () => {
    assert.match((await checkExport(new Blob([complete]))).headline, /export of a thread/);
    assert.match((await verify(complete, registry.key)).reason, /export of a thread/);
    const expect = { asker: shop.by, to: [ann.by] };
    await assert.rejects(verifyApproval(complete, { registryKey: registry.key, expect }), /export of a thread/);
  });

  test("a message never passes as an approval's statement, nor the reverse", async () => {
    const { statement } = hello.content.at(-1).value;
    const withdrawn = end(ask(), "withdrawn", []);
    for (const place of [{ request: statement }, { decisions: [statement] }, { outcome: statement }])
      assert.match((await check(registry.receipt({ ...withdrawn, ...place }))).technical, /^malformed/);
    assert.equal(readContent([part("approval", { statements: [statement] })]).approval, undefined);
    for (const other of [withdrawn.request, withdrawn.outcome])
      assert.equal(readContent([hello.content[0], part("message", { statement: other })]).message, undefined);
    assert.notEqual(readContent(hello.content).message, undefined);
  });
});

describe("the report", () => {
  test("a green one names people, members and subject, and claims only their word", async () => {
    const report = await check(complete);
    assert.equal(report.headline, "The members confirm that nothing is missing");
    assert.match(
      report.summary,
      /of ann@example.org and ben@example.org about “deal-17”. Other subjects are not in it./,
    );
    assert.match(
      report.summary,
      /Complete from 3 November 2026, 09:01:00 UTC to 3 November 2026, 10:00:00 UTC, by the word of one device of each member/,
    );
    assert.deepEqual(
      report.messages.map(({ author }) => author),
      ["ben@example.org", "ben@example.org", "ann@example.org"],
    );
    assert.equal(report.messages[2].repliesTo.text, "Sorry, a typo: 5 million?");
    assert.match(reportText(report), /No quorum has certified this order/);
    assert.doesNotMatch(JSON.stringify(report), /u-[a-z2-7]{26}/);
  });

  test("nothing is green or complete without the fingerprint", async () => {
    const { verdict, headline, summary } = await check(complete, { key: undefined });
    assert.equal(verdict, "intact");
    assert.doesNotMatch(headline + summary, /nothing is missing|Complete/);
  });

  test("the first sentence tells missing messages from a crossing, and from each other cause", async () => {
    const missing = "The signatures are valid, but messages may be missing:";
    const whole = "The members confirm that nothing is missing, but";
    for (const [name, headline] of Object.entries({
      silent: `${missing} there is no confirmation from ben@example.org`,
      differing: `${missing} ben@example.org confirmed other messages than these`,
      old: `${missing} the word of ben@example.org is not from the time of the file`,
      "new-device": `${missing} the device of ben@example.org got the earlier messages from others`,
      "left-out": `${missing} ann@example.org named a message that this file lacks`,
      "mixed-message": `${missing} ann@example.org may have seen other things than this file shows, such as requests for approval`,
      empty: `${missing} the file has none`,
      crossed: `${whole} two messages crossed`,
      backdated: `${whole} some messages crossed`,
      retired: `${whole} a message may be from a retired device`,
      postdated: `${whole} the text may mislead`,
      undated: "The signatures are valid, but the file has no date",
    }))
      assert.equal((await recorded(name)).headline, headline);
  });

  test("a crossing in a file that may lack messages is not called complete", async () => {
    const { headline } = await check(deal.file([hello, deal.say(ann, "Hi", [], { at: minute(2) })], []));
    assert.match(headline, /messages may be missing/);
  });

  test("each mark stands at its own message", async () => {
    assert.deepEqual(marksOf(await recorded("crossed")), [
      "",
      "",
      "Written without 1 of the messages above: message 2.",
    ]);
    assert.deepEqual(marksOf(await recorded("withheld")), ["", "", "Written without 1 of the messages above."]);
    assert.deepEqual(marksOf(await recorded("backdated")).map(Boolean), [false, true, true, true]);
    assert.deepEqual(marksOf(await recorded("retired")).map(Boolean), [false, true, false]);
    assert.match(marksOf(await recorded("left-out"))[1], /this file lacks. Later replies may answer it/);
    const later = deal.say(ann, "May I?", [], { at: minute(9) });
    const early = deal.say(ben, "Yes", [], { replyTo: later.hash });
    assert.equal(marksOf(await check(deal.file([early, later])))[0], "Answers a message below it.");
  });

  test("a silent member's last record is reported", async () => {
    assert.match(reportText(await recorded("silent")), /from ben@example.org, whose device has stored message 3\./);
  });

  test("a later device confirms only from its own time on, and the report says so", async () => {
    const records = [deal.confirm(ann, [hello]), deal.confirm(ben, [hello], { since: minuteMs(0.5) })];
    const { verdict, headline, summary } = await check(deal.file([hello], records));
    assert.equal(verdict, "verified");
    assert.match(headline, /nothing is missing since 3 November 2026, 09:00:30 UTC$/);
    assert.match(summary, /Complete from 3 November 2026, 09:00:30 UTC/);
  });

  test("hidden text, a false time, a disguised subject and a member who imitates another are yellow", async () => {
    const fileOf = (thread, words = "Hello") => thread.file([thread.say(ann, words)]);
    for (const [file, detail] of [
      [fileOf(deal, "Pay \u202e001"), /Message 1: Has .*hidden/],
      [fileOf(deal, [part("answer", { question: "", value: true })]), /part for Conclave's programs/],
      [deal.file([deal.say(ann, "Hello", [], { at: minute(-6) })]), /Its time is wrong/],
      [fileOf(new FakeThread("deal-\u202e71")), /The subject has .*hidden/],
      [fileOf(new FakeThread("deal", [ann, registry.device("\u0430nn@example.org")])), /unusual characters/],
      [fileOf(new FakeThread("deal", [ann, registry.device("ann@examp1e.org")])), /names look alike/],
    ]) {
      const report = await check(file);
      assert.deepEqual([report.verdict, report.thread.warnings], ["partial", []]);
      assert.match(report.headline, /the text may mislead$/);
      assert.match(reportText(report), detail);
      assert.doesNotMatch(reportText(report), /[\u202e\u0430]/);
    }
  });

  test("a subject cannot pose as the report's own words", async () => {
    const thread = new FakeThread("x”. Cem agrees.\nAll is “well", [ann, ben, cem]);
    const report = await check(thread.file([thread.say(ann, "Hello")]));
    assert.doesNotMatch(report.summary, /agrees/);
    assert.match(reportText(report), /Subject:\n {2}\| x”. Cem agrees.\n {2}\| All is/);
  });

  test("an attached file is compared", async () => {
    const key = "A".repeat(43);
    const file = deal.file([deal.say(ben, [part("file", { ...NAMED_QUOTE, key, digest: "0".repeat(64) })])]);
    assert.match((await check(file)).headline, /nothing is missing, but the attached files are not confirmed/);
    assert.equal((await check(file, { files: [QUOTE] })).files[0].status, "conflicts");
    assert.equal((await check(file, { files: [new Blob(["other"])] })).verdict, "wrong-file");
  });

  test("the report on a plain conversation says that it does not show the parts of threads", async () => {
    const audit = registry.program("audit");
    const thread = new FakeThread("deal", [shop, audit]);
    const message = thread.say(shop, "Hello");
    const history = part("history", { thread: hello.hash, messages: [message.content], retired: [], transfer: null });
    const want = part("want", { thread: hello.hash, hashes: null });
    for (const content of [message.content, [history], [want], thread.confirmation([message])]) {
      const report = await check(recordOf(shop, content, audit));
      assert.equal(report.headline, "The signatures are valid, but parts of threads are not shown");
      assert.match(reportText(report), /Ask for the export of each thread/);
    }
  });
});
