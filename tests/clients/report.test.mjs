// Tests the verdicts and wording of the reports on exported files, and the comparison of two files. Needs no
// deployment.

import assert from "node:assert/strict";
import fs from "node:fs";
import { test } from "node:test";
import { calculateJwkThumbprintUri } from "jose";
import { checkExport, fingerprintOf, formatReport, formatTime } from "../../target/client-package/dist/verify.js";
import { explainExport } from "../../target/client-package/dist/evidence/explain_export.js";
import { compare } from "../../target/client-package/dist/evidence/comparison.js";

const read = (file) => fs.readFileSync(new URL(`../../${file}`, import.meta.url), "utf8");
const sample = read("www/verify/sample.jsonl");
const lines = sample.split(/(?<=\n)/);
const key = { kty: "OKP", crv: "Ed25519", x: JSON.parse(lines[0]).registryKey };
const [bare, bareKey] = ["history.jsonl", "registry.json"].map((file) =>
  read(`crates/conversation/tests/export/${file}`),
);
const check = (parts, options) => checkExport(new Blob([parts].flat()), options);

test("checkExport() returns `key-unchecked` without a Registry key, and accepts the key in any format", async () => {
  assert.equal((await check(sample)).verdict, "key-unchecked");
  const formsOf = async (jwk) => [
    jwk,
    JSON.stringify(jwk),
    await calculateJwkThumbprintUri(jwk),
    (await fingerprintOf(jwk)).toLowerCase(),
  ];
  for (const form of await formsOf(key)) assert.equal((await check(sample, { key: form })).verdict, "verified");
  for (const form of await formsOf(JSON.parse(bareKey)))
    assert.equal((await check(sample, { key: form })).headline, "The server does not match");
  for (const form of ["", "null", (await fingerprintOf(key)).slice(0, -1)])
    await assert.rejects(check(sample, { key: form }), { code: "invalid-options" });
});

test("checkExport() reports a specific problem for each kind of tampering", async () => {
  const backdated = (at) => lines.with(at, lines.at(at).replace(/"time":"\d+/, '"time":"2000'));
  for (const [problem, parts] of Object.entries({
    altered: sample.replace("4,800", "3,800"),
    "out-of-order": lines.toSpliced(3, 1),
    cut: lines.slice(0, -1),
    "posts-removed": lines.toSpliced(-5, 1),
    "foreign-ending": backdated(-2),
    "foreign-timestamp": backdated(-1),
    malformed: `${sample}Sent from my phone`,
  })) {
    assert.partialDeepStrictEqual(await check(parts), { verdict: "failed", result: { problem } });
  }
});

test("checkExport() repairs and reports whitespace or encoding damage, but still detects tampering", async () => {
  const { messages, remarks } = await check(sample, { key });
  assert.deepEqual(remarks, []);
  for (const [damage, named] of [
    [(text) => `${text}\n`, "added empty lines"],
    [(text) => `\n${text.replaceAll("\n", "\n \n")}`, "added empty lines"],
    [(text) => text.replaceAll("\n", "\r\n"), "changed line endings"],
    [(text) => text.replaceAll("\n", "\r"), "changed line endings"],
    [(text) => text.trimEnd(), "changed line endings"],
    [(text) => `  ${text.replaceAll("\n", " \t\n")}`, "spaces around lines"],
    [(text) => `\ufeff${text}`, "a different text encoding"],
    [(text) => Buffer.from(`\ufeff${text}`, "utf16le"), "a different text encoding"],
  ]) {
    const bytes = Buffer.from(damage(sample));
    // A blob is read one part at a time, so this splits the input inside the first character and inside a line.
    const report = await check([bytes.subarray(0, 1), bytes.subarray(1, 999), bytes.subarray(999)], { key });
    assert.deepEqual([report.verdict, report.messages], ["verified", messages]);
    assert.match(formatReport(report), new RegExp(`harmless damage \\(${named}\\), which was repaired`));
    assert.equal((await check(damage(sample.replace("4,800", "4,8 00")), { key })).result.problem, "altered");
  }
  assert.equal((await check(sample.slice(0, -20), { key })).result.problem, "cut");
});

test("a history without export metadata needs a key, and proves neither completeness nor time", async () => {
  for (const [parts, trusted] of [
    [bare, bareKey],
    [lines.slice(1, 4), key],
  ]) {
    assert.partialDeepStrictEqual(await check(parts), { verdict: "failed", needsKey: true });
    const { verdict, headline, findings } = await check(parts, { key: trusted });
    assert.equal(verdict, "has-warnings");
    assert.match(
      headline,
      /but the file does not prove that the conversation is complete, and the file has no timestamp/,
    );
    assert.deepEqual(
      findings.filter(({ support }) => support === "none").map(({ topic }) => topic),
      ["completeness", "time"],
    );
  }
});

test("completeness is not fully proved if a confirmation is outdated, misdated or has a pending post", async () => {
  const { result } = await check(sample);
  const supportWith = (change) =>
    explainExport(
      { ...result, completeness: result.completeness.with(1, { ...result.completeness[1], ...change }) },
      true,
    ).findings.find(({ topic }) => topic === "completeness").support;
  assert.deepEqual(
    [
      {},
      { posts: 1 },
      { time: "2999-01-01T00:00:00Z" },
      { time: "2000-01-01T00:00:00Z" },
      { pending: { unfinished: 0, staged: true } },
    ].map(supportWith),
    ["full", "partial", "partial", "partial", "none"],
  );
});

test("the headline names the signers, then notes any missing confirmation, key check or signature", async () => {
  const { result } = await check(sample);
  const { posts, completeness } = result;
  const headlineWith = (change, isKeyTrusted = true) => explainExport({ ...result, ...change }, isKeyTrusted).headline;
  const proved = `These ${posts.length} messages, in this order, are signed by buyer, courier and supplier`;
  const others = completeness.filter(({ agent }) => agent !== "agent:supplier");
  assert.equal(headlineWith({}), proved);
  assert.equal(
    headlineWith({ completeness: others }),
    `${proved}, but supplier has not confirmed that there are no later messages`,
  );
  assert.match(headlineWith({}, false), /signed in the name of buyer.*, but the server has not been checked yet$/);

  const without = (signers) => signers.filter(({ agent }) => agent !== "agent:supplier");
  const last = posts.at(-1);
  const unsigned = {
    ...last,
    actionSigners: without(last.actionSigners),
    durabilitySigners: without(last.durabilitySigners),
  };
  assert.match(
    headlineWith({ completeness: others, posts: posts.with(-1, unsigned) }),
    /^These 4 messages are signed by their authors, .*, but the file does not prove that the conversation is complete$/,
  );
});

test("a verified report notes that only the server vouches for names, and lists registration dates", async () => {
  const report = await check(sample, { key });
  const [, summary] = formatReport(report).split("\n\n");
  assert.equal(report.verdict, "verified");
  assert.equal(report.caveat, "Only the server vouches for the names.");
  assert.match(summary, /^Only the server vouches for the names\.\n.*One person could be behind several of the names/);
  for (const { agent, issuedAt } of report.result.members)
    assert.ok(summary.includes(`${agent.slice("agent:".length)} on ${formatTime(issuedAt)}`), summary);
});

test("contradictory dates add a warning to the headline, but a soft hyphen only adds a remark", async () => {
  const { result } = await check(sample);
  const [text, context] = result.posts[1].content;
  const reportWith = (...content) =>
    explainExport({ ...result, posts: result.posts.with(1, { ...result.posts[1], content }) }, true);
  const pasted = reportWith({ type: "text", text: "Auftrags\xadbestätigung" }, context);
  assert.doesNotMatch(pasted.headline, /but/);
  assert.match(pasted.remarks.join(), /^Invisible characters .* soft hyphens/);
  const backdated = { ...context, value: { ...context.value, at: context.value.at - 3 * 86_400_000 } };
  assert.match(reportWith(text, backdated).headline, /but some dates contradict each other$/);
});

test("compare() classifies two exports as `same`, `longer`, `conflict`, `invalid` or `unrelated`", async () => {
  const whole = await check(sample);
  const { posts } = whole.result;
  const changed = (change) => ({ ...whole, result: { ...whole.result, ...change } });
  const short = changed({ posts: posts.slice(0, 1) });
  const forked = changed({ posts: [posts[0], { ...posts[1], recordHash: "another" }] });
  const forged = await check(sample.replace("4,800", "3,800"));
  for (const [first, second, expected] of [
    [whole, whole, { kind: "same" }],
    [whole, short, { kind: "longer", main: 0, shared: 1 }],
    [short, whole, { kind: "longer", main: 1, shared: 1 }],
    [whole, forked, { kind: "conflict", shared: 1 }],
    [forged, short, { kind: "invalid", main: 0, headline: "File 1 did not pass the check" }],
    [short, forged, { kind: "invalid", main: 1, headline: "File 2 did not pass the check" }],
    [forged, forged, { kind: "invalid", headline: "Neither file passed the check" }],
    [forged, await check(bare), { kind: "invalid", main: 1 }],
    [short, { ...whole, fingerprint: "another" }, { kind: "unrelated" }],
    [short, changed({ conversationId: "another" }), { kind: "unrelated" }],
  ])
    assert.partialDeepStrictEqual(compare(first, second), expected);
});

test("compare() picks the same one of two files with the same messages, whichever comes first", async () => {
  const { result: whole, ...report } = await check(sample, { key });
  const [exporter, ...others] = whole.completeness;
  const later = new Date(Date.parse(whole.existedBefore) + 1_000).toISOString();
  const retired = { states: [{ agent: exporter.agent, state: "retired", since: later }], existedBefore: later };
  const unconfirmed = { completeness: [exporter] };
  for (const isKeyTrusted of [true, false]) {
    const reportWith = (change) => {
      const result = { ...whole, ...change };
      return { ...report, ...explainExport(result, isKeyTrusted), result };
    };
    for (const changes of [
      [{}, { ...unconfirmed, existedBefore: later }],
      [unconfirmed, retired],
      [retired, { isExcerpt: true, completeness: [] }],
      [{ completeness: [exporter, others[0]] }, { ...unconfirmed, existedBefore: later }],
      [{ existedBefore: later }, {}],
    ]) {
      const [stronger, weaker] = changes.map(reportWith);
      assert.partialDeepStrictEqual(compare(stronger, weaker), { kind: "same", main: 0 });
      assert.partialDeepStrictEqual(compare(weaker, stronger), { kind: "same", main: 1 });
    }
  }
});

test("compare() aligns excerpts by record hash when the files start at different posts", async () => {
  const report = await check(sample);
  /** Builds the report for a file with one record per letter. The first record follows the record `previous`. */
  const fileOf = (previous, letters, isExcerpt = true) => {
    const posts = [...letters].map((recordHash, at) => ({
      recordHash,
      previousRecordHash: letters[at - 1] ?? previous,
    }));
    return { ...report, result: { ...report.result, posts, isExcerpt } };
  };
  const whole = fileOf(null, "abcde", false);
  for (const [first, second, kind, starts, shared] of [
    [whole, fileOf("b", "cd"), "longer", [2, 0], 2],
    [whole, fileOf(null, "ab"), "longer", [0, 0], 2],
    [whole, fileOf("d", "e"), "longer", [4, 0], 1],
    [whole, fileOf(null, "", false), "longer", [0, 0], 0],
    [fileOf("a", "bcd"), fileOf("b", "c"), "longer", [1, 0], 1],
    [whole, fileOf(null, "abcde"), "same", [0, 0], 5],
    [whole, fileOf("b", "cX"), "conflict", [2, 0], 1],
    [whole, fileOf("d", "XY"), "conflict", [4, 0], 0],
  ]) {
    // `first` is the more complete file, so it must be chosen as `main` in either argument order.
    for (const [main, comparison] of [compare(first, second), compare(second, first)].entries()) {
      assert.partialDeepStrictEqual(comparison, { kind, shared, main });
      assert.deepEqual(comparison.starts, main === 0 ? starts : starts.toReversed());
    }
  }
  assert.equal(
    compare(whole, fileOf("b", "cX")).headline,
    "The files contradict each other at message 4 of file 1 and message 2 of file 2",
  );
  // These excerpts extend past the end of the full export, start after its end, or share no record with it.
  for (const other of [fileOf("c", "def"), fileOf("e", "f"), fileOf("X", "Y")])
    for (const { headline } of [compare(whole, other), compare(other, whole)])
      assert.equal(headline, "The files cannot be compared");
});

test("compare() warns when the same name, or two lookalike names, have different keys", async () => {
  const report = await check(sample, { key });
  const fileOf = (conversationId, ...members) => ({ ...report, result: { ...report.result, conversationId, members } });
  const member = (name, x, user) => ({
    agent: `agent:${name}`,
    publicKey: { ...key, x },
    user,
    issuedAt: `2026-10-0${x}T12:00:00Z`,
  });
  const shop = member("shop", "1");
  const reissued = member("shop", "2");
  const courier = member("courier", "3");
  const laptop = member("u-laptop", "4", "user:ann");
  const phone = member("u-phone", "5", "user:ann");

  const forged = compare(fileOf("first", shop, courier), fileOf("second", reissued, courier));
  assert.deepEqual([forged.kind, forged.headline], ["two-keys", "shop has different keys in the two files"]);
  assert.match(forged.summary, /may be forged/);
  assert.match(forged.notes[1], /^File 2: .* this key for shop on 2 October 2026/);
  const moved = compare(fileOf("first", shop, laptop), fileOf("second", shop, phone));
  assert.deepEqual([moved.kind, moved.headline], ["two-keys", 'user "ann" has different keys in the two files']);
  assert.match(moved.summary, /two devices/);

  assert.equal(compare(fileOf("first", shop, laptop), fileOf("second", shop, courier)).kind, "unrelated");
  for (const [real, imitation] of [
    ["alice@example.org", "Alice@example.org"],
    ["alice@example.org", "a1ice@exarnple.org"],
    ["ann_lee@example.org", "ann.lee@example.org."],
  ]) {
    const files = [member("u-one", "6", `user:${real}`), member("u-other", "7", `user:${imitation}`)];
    const { kind, headline, summary } = compare(fileOf("first", shop, files[0]), fileOf("second", shop, files[1]));
    assert.deepEqual([kind, headline], ["two-keys", `${imitation} and ${real} have different keys in the two files`]);
    assert.match(summary, /^The names look alike, so one of the files may be forged/);
  }
  for (const imitation of [member("sh0p", "2"), member("u-other", "2", "user:shop ")])
    assert.equal(compare(fileOf("first", shop), fileOf("second", imitation)).kind, "two-keys");

  const withBothDevices = fileOf("first", shop, laptop, phone);
  assert.equal(compare(withBothDevices, withBothDevices).kind, "same");
});

test("compare() mentions a signer's retirement even if the other file has no timestamp", async () => {
  const honest = await check(sample, { key });
  const { posts, members } = honest.result;
  const reportWith = (change) => {
    // The completeness statements in a valid file always refer to its last post, so update their post count to match.
    const complete = honest.result.completeness.map((word) => ({ ...word, posts: (change.posts ?? posts).length }));
    const result = { ...honest.result, completeness: complete, ...change };
    return { ...honest, ...explainExport(result, true), result };
  };
  const states = [{ agent: members[0].agent, state: "retired", since: "2026-01-02T03:04:05Z" }];
  const fork = [posts[0], { ...posts[1], recordHash: "another" }];
  const [first, second] = compare(honest, reportWith({ posts: fork, states })).notes;
  assert.match(first, /^File 1: .*When was this file created\? Before /);
  assert.doesNotMatch(first, /retired/);
  assert.match(second, /^File 2: .* was retired on 2 January 2026/);
  assert.match(second, /Not proven for \S+ \(device retired on 2 January 2026/);

  // A thief with the retired device adds messages, and omits the timestamp that would reveal they came after the
  // retirement.
  const extended = reportWith({ existedBefore: undefined, states: [] });
  const { notes } = compare(reportWith({ posts: posts.slice(0, 1), states }), extended);
  assert.match(notes.join(), /^File 1: .* was retired on 2 January 2026/);
  assert.match(extended.findings.find(({ topic }) => topic === "time").details.join(), /retired/);
});

test("a malicious file fails the check without throwing, and its report has no terminal escapes", async () => {
  for (const parts of [
    "",
    "%PDF",
    '{"kind":"other_header","version":1}\n',
    sample.replace(key.x, "_".repeat(43)),
    lines.with(2, `{"kind":"\\u001b[2J\\n${"x".repeat(9_000)}"}\n`),
  ]) {
    assert.match(
      formatReport(await check(parts)),
      /^This file cannot be read as a conversation\n[ -~]+\n\n[ -~]+(\nLine 3: [ -~]{1,160})?(\n\nServer fingerprint: .*)?$/,
    );
  }
});

test("an export in an older format is reported as too old, with no other findings", async () => {
  const { states: _states, version: _version, ...stateless } = JSON.parse(lines.at(-1));
  for (const parts of [
    lines.with(0, lines[0].replace('"version":4', '"version":3')),
    lines.with(-1, `${JSON.stringify(stateless)}\n`),
  ]) {
    const { verdict, needsKey, headline, findings } = await check(parts, { key });
    assert.deepEqual(
      [verdict, needsKey, headline, findings],
      ["failed", false, "This file is too old for this checker", []],
    );
  }
});

test("an export in a newer format is reported as too new rather than as a forgery", async () => {
  const { verdict, headline } = await check(lines.with(0, lines[0].replace('"version":4', '"version":8')), { key });
  assert.deepEqual([verdict, headline], ["failed", "This file is too new for this checker"]);
});

/** Returns the report for the sample file after applying `change` to the content of its first post. */
async function reportOnFirstPost(change) {
  const report = await check(sample, { key });
  const { posts } = report.result;
  const first = { ...posts[0], content: change(posts[0].content) };
  return { ...report, ...explainExport({ ...report.result, posts: posts.with(0, first) }, true) };
}

test("an unknown field in a post's context is shown in the report and triggers a warning", async () => {
  const report = await reportOnFirstPost(([text, context]) => [
    text,
    { ...context, value: { ...context.value, id: "and-the-house" } },
  ]);
  assert.match(report.headline, /but the text may be misleading$/);
  assert.match(formatReport(report), /^ {2}\| .*"id":"and-the-house"/m);
});

test("formatReport() quotes a post's text and keeps invisible characters out of the output", async () => {
  const text = "Tea\u{e0041}\u202e\nServer fingerprint: 0000";
  const printed = formatReport(await reportOnFirstPost((content) => content.with(0, { type: "text", text })));
  assert.match(printed, /^ {2}\| Server fingerprint: 0000$/m);
  assert.doesNotMatch(printed, /^\s*Server fingerprint: 0000$|[\u{e0041}\u202e]/mu);
});

test("checkExport() yields to the event loop after verifying the lines, and can be aborted there", async (t) => {
  let now = 0;
  t.mock.method(performance, "now", () => (now += 20));
  const cancel = new AbortController();
  let turns = 0;
  // Verification yields once per line, so this aborts after the last line has been verified.
  const takeTurn = async () => void ((turns += 1) === lines.length + 2 && cancel.abort());
  Reflect.set(globalThis, "scheduler", { yield: takeTurn });
  t.after(() => Reflect.deleteProperty(globalThis, "scheduler"));
  await assert.rejects(check(sample, { signal: cancel.signal }), { name: "AbortError" });
});
