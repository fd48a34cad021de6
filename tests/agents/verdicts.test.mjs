// Checks the verdicts for exports of ordinary conversations. If honest files were yellow, readers would learn to ignore
// the colour. misleading.test.mjs and announced_posts.test.mjs cover dishonest files.

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { before, test } from "node:test";
import { conversation, serve } from "../../target/client-package/dist/app.js";
import { checkExport, fingerprintOf } from "../../target/client-package/dist/verify.js";
import { AGENT, Child } from "../support/machine.mjs";
import { copyCommand, root } from "../support/project.mjs";
import { DEFAULT_DEADLINE_MS } from "../support/until.mjs";
import { groupAddress, viewSuite, watchView } from "../support/views.mjs";

const { open, device, folder } = viewSuite();
const CLI = path.join(folder.path, "cli");
const CHECKERS = [path.join(CLI, "conclave.mjs"), AGENT];
const SAMPLE = path.join(root, "www/verify/sample.jsonl");
before(() => copyCommand(CLI));

const kindsOf = ({ messages }) => messages.map(({ marks }) => marks.map(({ kind }) => kind));
const photo = (name) => new File([`the pixels of ${name}`], name, { type: "image/jpeg" });

/** Waits until each view has exactly `count` rows, all of them certified. */
function allCertified(views, count) {
  const isDone = ({ rows }) => rows.length === count && rows.every(({ status }) => status === "certified");
  return Promise.all(views.map((view) => view.when(`${count} certified posts`, isDone)));
}

/** Opens a device and a view for each user. The first user sends a greeting, and the others accept the conversation. */
async function meet(...users) {
  const endpoints = await Promise.all(users.map((user) => device(user, "phone")));
  const views = endpoints.map((endpoint) => watchView(conversation(endpoint, groupAddress(...endpoints))));
  await views[0].send("Hello");
  for (const view of views.slice(1)) {
    await view.when("the greeting", ({ rows, invitation }) => rows.length > 0 || invitation !== undefined);
    await view.accept();
  }
  await allCertified(views, 1);
  return { endpoints, views, key: await endpoints[0].registryKey() };
}

/**
 * Sends concurrent posts, as if every member had started typing before any of them sent, and waits until all are
 * certified.
 */
async function writeAtOnce(views, contentOf) {
  const shown = views.map((view) => view.get().rows);
  await Promise.all(views.map((view, index) => view.send(contentOf(index), { shown: shown[index] })));
  await allCertified(views, shown[0].length + views.length);
}

const exportOf = (view, options) => view.export({ timeoutMs: DEFAULT_DEADLINE_MS, ...options });

/** Runs `conclave verify` and `conclave-agent verify`, which must agree. Returns their exit status and output. */
async function runCheckers(file, key, ...flags) {
  const saved = path.join(folder.path, "checked.jsonl");
  fs.writeFileSync(saved, await file.bytes());
  const run = async (program) => {
    const child = new Child([process.execPath, program, "verify", saved, "--key", JSON.stringify(key), ...flags], {});
    return { exit: await child.ended, output: child.lines.join("\n") };
  };
  const [cli, agent] = await Promise.all(CHECKERS.map(run));
  assert.ok(cli.output === agent.output, `${cli.output.slice(0, 200)}\ndiffers from\n${agent.output.slice(0, 200)}`);
  assert.equal(cli.exit, agent.exit);
  return cli;
}

test("an export of two members' concurrent messages verifies, with a note on the second message", async () => {
  const { views, key } = await meet("ann", "ben");
  await writeAtOnce(views, (index) => ["Pizza?", "Sushi?"][index]);
  await views[0].send("Sushi, then");
  await allCertified(views, 4);
  const report = await checkExport(await exportOf(views[0]), { key });
  assert.deepEqual([report.verdict, kindsOf(report)], ["verified", [[], [], ["crossed"], []]]);
  assert.doesNotMatch(report.headline, /but/);
  assert.match(
    report.advice.join("\n"),
    /^Complete as of .*\nRead the note on message 3 before you rely on that message\.$/,
  );
});

test("an export of four members' concurrent messages verifies, but is `open-ended` if one is offline", async () => {
  const { endpoints, views, key } = await meet("cem", "dora", "eva", "finn");
  await writeAtOnce(views, (index) => `I would like pizza number ${index + 1}`);
  const report = await checkExport(await exportOf(views[0]), { key });
  assert.deepEqual([report.verdict, kindsOf(report)], ["verified", [[], [], ["crossed"], ["crossed"], ["crossed"]]]);

  await endpoints[3].close();
  const confirm = endpoints.slice(1, 3).map(({ address }) => address);
  const unconfirmed = await checkExport(await exportOf(views[0], { confirm }), { key });
  assert.equal(unconfirmed.verdict, "open-ended");
  assert.match(unconfirmed.advice[0], /^Later messages may be missing\. Ask user "finn"/);

  await views[0].send("Ordered");
  await allCertified(views.slice(0, 3), 6);
  const unsigned = await checkExport(await exportOf(views[0], { confirm }), { key });
  assert.equal(unsigned.verdict, "open-ended");
  assert.match(unsigned.headline, /, but the file does not prove that the conversation is complete$/);
});

test("an export of two quick messages to an assistant verifies, with a note on the first reply", async (t) => {
  const [gus, assistant] = await Promise.all([device("gus", "phone"), open("assistant")]);
  const view = watchView(conversation(gus, assistant.address));
  const stop = new AbortController();
  // Like a language model, the handler is slow enough for the user to send a second message before it replies.
  const thinking = Promise.withResolvers();
  const serving = serve(assistant, () => thinking.promise, { signal: stop.signal });
  t.after(() => (stop.abort(), serving));
  for (const text of ["Book a table", "For two, please"]) await view.send(text);
  await allCertified([view], 2);
  thinking.resolve("Done");
  await allCertified([view], 4);
  const report = await checkExport(await exportOf(view), { key: await gus.registryKey() });
  assert.deepEqual([report.verdict, kindsOf(report)], ["verified", [[], [], ["crossed"], []]]);
});

test("an export verifies without its attached photos, with a note for each unchecked photo", async () => {
  const { views, key } = await meet("hal", "ida");
  await views[1].send("The damage", { files: [photo("front.jpg"), photo("back.jpg")] });
  await allCertified(views, 2);
  const report = await checkExport(await exportOf(views[0]), { key });
  assert.deepEqual([report.verdict, kindsOf(report)], ["verified", [[], ["unchecked-file", "unchecked-file"]]]);
});

test("both verify commands print all messages and notes, and exit with 6 for an open-ended file", async () => {
  const { endpoints, views, key } = await meet("jon", "kim");
  const shown = views[1].get().rows;
  await views[0].send("Is it this one?", { files: [photo("bicycle.jpg")] });
  await allCertified(views, 2);
  await views[1].send("Yes", { shown });
  const [{ rows }] = await allCertified(views, 3);
  const file = await exportOf(views[0]);

  const asText = await runCheckers(file, key);
  assert.equal(asText.exit, 0, asText.output);
  assert.match(asText.output, /\| Hello\n.*\| Is it this one\?\n.*\n {2}Note: File 1: It was not supplied/s);
  assert.match(asText.output, /\| Yes\n {2}Note: Written without seeing message 2\./);
  const asJson = await runCheckers(file, key, "--json");
  const report = JSON.parse(asJson.output);
  assert.deepEqual([asJson.exit, report.verdict, report.verified], [0, "verified", true]);
  assert.deepEqual(kindsOf(report), [[], ["unchecked-file"], ["crossed"]]);
  assert.deepEqual(
    report.messages.map(({ parts }) => parts[0].text),
    ["Hello", "Is it this one?", "Yes"],
  );
  const fileKey = rows[1].content.find(({ value }) => value?.conclave === "file").value.key;
  assert.ok((await file.text()).includes(fileKey));
  assert.ok(!asJson.output.includes(fileKey), "a model must not get the key of a file");

  await endpoints[1].close();
  const unconfirmed = await exportOf(views[0], { timeoutMs: 0 });
  for (const flags of [[], ["--json"]]) {
    const { exit, output } = await runCheckers(unconfirmed, key, ...flags);
    assert.equal(exit, 6, output);
    assert.match(output, /Later messages may be missing\. Ask user \\?"kim/);
  }
});

test("`verify --json` is compact for deeply nested data, and keeps its format if verification fails", async () => {
  const { endpoints, views, key } = await meet("lea", "max");
  const value = JSON.parse(`${"[".repeat(60)}${Array(15_000).fill(0)}${"]".repeat(60)}`);
  await endpoints[1].send(groupAddress(...endpoints), [{ type: "data", value }]);
  await allCertified(views, 2);
  const file = await exportOf(views[0]);
  const green = await runCheckers(file, key, "--json");
  assert.equal(green.exit, 0);
  assert.ok(green.output.length < file.size, `${green.output.length} characters for ${file.size} bytes`);

  const red = await runCheckers(new Blob([(await file.text()).replace("Hello", "Hallo")]), key, "--json");
  const { verified, verdict, headline, messages, members } = JSON.parse(red.output);
  assert.deepEqual(
    [red.exit, verified, verdict, headline, messages, members],
    [1, false, "failed", "This file was changed", [], undefined],
  );
});

test("when a verify command itself fails, its exit status differs from those of the verdicts", async () => {
  /** Returns Node's options for running `code` before the checker. */
  const preloading = (code) => ["--import", `data:text/javascript,${encodeURIComponent(code)}`];
  const failures = {
    "a missing file": { words: ["verify", "missing.jsonl"] },
    "a folder": { words: ["verify", SAMPLE, folder.path, "--json"] },
    "an unknown option": { words: ["verify", SAMPLE, "--fingerprint"], usage: true },
    "an attachment named -h": { words: ["verify", SAMPLE, "-h"], usage: true },
    "a missing attachment named -h, after --": { words: ["verify", SAMPLE, "--", "-h"] },
    "a closed pipe": { isPipeClosed: true },
    "an unusable wasm module": { node: preloading("WebAssembly.compile = () => Promise.reject(new Error())") },
    "a failed allocation": { node: preloading("Blob.prototype.slice = () => new ArrayBuffer(2 ** 53)") },
    "an uncaught exception": {
      node: preloading("WebAssembly.compile = () => new Promise(() => setImmediate(() => { throw new Error(); }))"),
    },
  };
  const actual = {};
  const expected = {};
  for (const [failure, { node = [], words = ["verify", SAMPLE], usage, isPipeClosed }] of Object.entries(failures)) {
    const children = CHECKERS.map((program) => new Child([process.execPath, ...node, program, ...words], {}));
    if (isPipeClosed) for (const child of children) child.process.stdout.destroy();
    actual[failure] = await Promise.all(children.map(({ ended }) => ended));
    expected[failure] = [usage ? 2 : 7, 7];
  }
  assert.deepEqual(actual, expected);
});

const SAMPLE_TEXT = fs.readFileSync(SAMPLE, "utf8");
const SAMPLE_KEY = { crv: "Ed25519", kty: "OKP", x: JSON.parse(SAMPLE_TEXT.split("\n")[0]).registryKey };

/**
 * Runs a shell script with both commands, in a new folder that contains `a.jsonl` and `files`. The script calls the
 * command as `verify`, and is limited to 64 MB of heap and 10 seconds of CPU time.
 */
function runInFolder(script, files = {}) {
  const cwd = fs.mkdtempSync(path.join(folder.path, "sent-"));
  for (const [name, content] of Object.entries({ "a.jsonl": SAMPLE_TEXT, ...files })) {
    if (content === "folder") fs.mkdirSync(path.join(cwd, name));
    else fs.writeFileSync(path.join(cwd, name), content);
  }
  const run = async (program) => {
    const verify = `verify() { "${process.execPath}" --max-old-space-size=64 "${program}" verify "$@"; }`;
    const child = new Child(["sh", "-c", `ulimit -t 10; ${verify}; ${script}`], { cwd });
    return { exit: await child.ended, output: [...child.lines, child.stderr].join("\n") };
  };
  return Promise.all(CHECKERS.map(run));
}

/** Asserts the exit statuses of `conclave verify` and `conclave-agent verify`, and that both outputs match. */
function assertOutcomes(results, exits, pattern) {
  for (const { output } of results) assert.match(output, pattern);
  assert.deepEqual(
    results.map(({ exit }) => exit),
    exits,
  );
}

test("both verify commands read a key file in UTF-16, a fingerprint with en dashes, and a pipe", async () => {
  const fingerprint = await fingerprintOf(SAMPLE_KEY);
  const key = Buffer.from(`\ufeff${JSON.stringify(SAMPLE_KEY)}\r\n`, "utf16le");
  assertOutcomes(await runInFolder("verify a.jsonl --key key", { key }), [0, 0], /are signed by/);
  const dashed = fingerprint.replaceAll(" ", "\u2013");
  assertOutcomes(await runInFolder(`cat a.jsonl | verify /dev/stdin --key ${dashed}`), [0, 0], /are signed by/);
});

test("both verify commands refuse a key file or a pipe that exceeds its size limit", async () => {
  const key = " ".repeat(2 ** 20 + 1);
  assertOutcomes(await runInFolder("verify a.jsonl --key key", { key }), [2, 7], /larger than 1 MiB/);
  assertOutcomes(await runInFolder("yes | verify a.jsonl --key /dev/stdin"), [7, 7], /more than 1 MiB/);
});

test("both verify commands refuse an export that is padded with 32 MiB of blank lines", async () => {
  const padded = SAMPLE_TEXT + "\n".repeat(2 ** 25);
  assertOutcomes(await runInFolder("verify padded", { padded }), [1, 1], /too much blank space/);
});

test("a second export is a usage error, unless a message attaches it", async () => {
  assertOutcomes(await runInFolder("verify *", { "b.jsonl": SAMPLE_TEXT }), [2, 7], /"b.jsonl" is a second export/);

  const { views } = await meet("sender", "recipient");
  await views[0].send("For the record", { files: [new File([SAMPLE_TEXT], "a.jsonl")] });
  await allCertified(views, 2);
  const files = { outer: await (await exportOf(views[0])).bytes(), other: "not attached" };
  assertOutcomes(await runInFolder("verify outer a.jsonl other", files), [1, 1], /matches no attachment.*"other"/);
});

test("file names in a sender's folder cannot control the terminal, start a line or supply a key", async () => {
  const name = "\x1b[32m\x9b2J\nVerified";
  for (const [script, files, exits] of [
    ["verify *", { [`b${name}`]: "folder" }, [7, 7]],
    ["verify * --json", { [`b${name}`]: "folder" }, [7, 7]],
    ["verify *", { [`--${name}`]: "" }, [2, 7]],
  ]) {
    const results = await runInFolder(script, files);
    assertOutcomes(results, exits, /Verified/);
    for (const { output } of results) assert.doesNotMatch(output, /[^\P{Cc}\n]|^Verified/mu);
  }
  const forged = { [`--key=${await fingerprintOf(SAMPLE_KEY)}`]: "" };
  assertOutcomes(await runInFolder("verify *", forged), [2, 7], /is named like an option/);
});
