// A disaster recovery drill on the packed starter app, in which the server's data and one browser are lost. Its
// commands and edits come from docs/backup.md and docs/operations.md. Everything up to and including the restore runs
// with the server's clock set back 400 days. No network latency is added, because no step depends on a race.
//
// Users keep arriving throughout: at each step, a new browser opens the app, stays on it, and requests the assistant.

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { DatabaseSync } from "node:sqlite";
import { test } from "node:test";
import { launch } from "../support/browser.mjs";
import { exportTo, press, send, waitForCertified } from "../support/chat_page.mjs";
import { writePastWorker } from "../support/backdated_worker.mjs";
import { BACKUP_KEY } from "../support/operator.mjs";
import { waitForExit, pressCtrlC, waitUntilServing, UserMachine } from "../support/release.mjs";
import { read } from "../support/samples.mjs";
import { StarterApp, USER } from "../support/starter_app.mjs";

const AGO_MS = 400 * 86_400_000;
const ANN = "ann@example.org";
const BEN = "ben@example.org";
const OFFER = "Here is my offer";
const QUOTE = { name: "quote.txt", mimeType: "text/plain", buffer: Buffer.from("3 chairs for 240 euros") };
const STATE = ".wrangler/state";

/** The commands and diffs in the guides, keyed by the label on their code fence, as in `sh backup`. */
const blocks = Object.fromEntries(
  [...(read("docs/backup.md") + read("docs/operations.md")).matchAll(/^```(?:sh|diff) (\S+)\n([^]*?)^```$/gm)].map(
    ([, name, text]) => [name, text],
  ),
);

/** Applies the guide's diff for one file of the starter. */
function applyDiff(machine, file) {
  const [old, changed] = [/^\+.*\n/gm, /^-.*\n/gm].map((other) => blocks[file].replace(other, "").replace(/^./gm, ""));
  assert.ok(machine.read(file).includes(old), `${file} does not have:\n${old}`);
  machine.write(
    file,
    machine.read(file).replace(old, () => changed),
  );
}

/**
 * Returns the encodings of `text` to search for: UTF-8, UTF-16, hexadecimal, and base64url at each of its three
 * alignments.
 */
function spellingsOf(text) {
  const inBase64 = (offset) =>
    Buffer.from(" ".repeat(offset) + text)
      .toString("base64url")
      .slice(offset && offset + 1, -2);
  return [text, Buffer.from(text, "utf16le"), Buffer.from(text).toString("hex"), ...[0, 1, 2].map(inBase64)];
}

/** Scans every row of every Durable Object, and returns the class and table of each row that contains `text`. */
function rowsWith(machine, text) {
  const spellings = spellingsOf(text);
  const has = (value) =>
    spellings.some((one) => Buffer.from(value instanceof Uint8Array ? value : `${value}`).includes(one));
  const folder = machine.file(`${STATE}/v3/do`);
  return fs.globSync("*/*.sqlite", { cwd: folder }).flatMap((file) => {
    const database = new DatabaseSync(path.join(folder, file), { readBigInts: true });
    const tables = database.prepare("SELECT name FROM sqlite_master WHERE type = 'table'").all();
    const found = tables.flatMap(({ name }) =>
      database
        .prepare(`SELECT * FROM "${name}"`)
        .all()
        .filter((row) => Object.values(row).some(has))
        .map(() => `${path.dirname(file)}: ${name}`),
    );
    database.close();
    return found;
  });
}

const opened = (page, name) => page.getByRole("heading", { name }).waitFor();

async function writeTo(page, user) {
  await page.getByLabel("People to chat with").fill(user);
  await press(page, "Start chat");
  await opened(page, user);
}

async function choose(page, user) {
  await page.locator(".conclave-conversations").getByText(user).first().click();
  await opened(page, user);
}

async function post(page, text) {
  await send(page, text);
  await waitForCertified(page, text);
}

async function talkToAgent(page, name) {
  await press(page, "Chat with the assistant");
  await opened(page, name);
  await send(page, "Hello there");
  await waitForCertified(page, "your 2 words");
}

/** Saves the receipt of the page's only order as `file`, and returns the fingerprint that is shown with it. */
async function saveReceipt(page, file) {
  const orders = page.getByRole("region", { name: "Your orders" });
  const save = orders.getByRole("link", { name: "Save receipt" });
  const [download] = await Promise.all([page.waitForEvent("download"), save.click()]);
  await download.saveAs(file);
  return orders.getByRole("code").innerText();
}

test("a post and its file survive 400 days and server and browser loss, and the author can be erased", async (t) => {
  const machine = new UserMachine();
  const browser = await launch();
  t.after(() => browser.close().finally(() => machine.stop()));
  await machine.initStarter();
  // Only a run in a terminal creates a backup key, so supply one.
  Object.assign(machine.env, BACKUP_KEY);
  // The frontend does not change during this test, so build it once instead of at every start.
  machine.write("wrangler.jsonc", machine.read("wrangler.jsonc").replace(/^ *"build":.*\n/m, ""));
  await waitForExit(machine.shell("npm run build"));
  const setVariable = (line) => machine.write(".dev.vars", `${machine.read(".dev.vars")}${line}\n`);
  setVariable("CONCLAVE_FILES_RETENTION_SECONDS=0");
  const startMs = Date.now() - AGO_MS;
  const pastWorker = writePastWorker(machine, AGO_MS);
  let server, app;
  /** The server's port. It is reused across restarts, because a browser's store is tied to the origin. */
  let port = 0;

  const stop = () => pressCtrlC(server);
  async function start(main = "") {
    server = machine.shell(`node_modules/.bin/wrangler dev ${main} --ip 127.0.0.1 --port ${port} --inspector-port 0`);
    machine.env.CONCLAVE_URL = await waitUntilServing(server);
    ({ port } = new URL(machine.env.CONCLAVE_URL));
    app = new StarterApp(browser, machine.env.CONCLAVE_URL);
  }
  /** Runs the named command block from the guides, adding `--yes` to skip the confirmation prompts. */
  const follow = (name, code = 0) =>
    waitForExit(
      machine.shell(
        blocks[name]
          .replaceAll("npx conclave", "node node_modules/conclave/conclave.mjs")
          .replace(/ operate /g, "$&--yes "),
      ),
      code,
    );

  /** Signs `user` in from a new browser, waits for `status`, and checks that requesting the assistant fails. */
  async function arrive(user, status) {
    const page = await app.submitLogin(await app.newDevice(), user);
    await page.getByRole("status").filter({ hasText: status }).waitFor();
    assert.equal((await page.request.post("/api/assistant")).status(), 500);
    return page;
  }

  // Dana sends Ben a file, which he does not download yet. Both talk to the assistant, and Dana orders.
  await start(pastWorker);
  const dana = await app.signIn(await app.newDevice());
  const ben = await app.signIn(await app.newDevice(), BEN);
  const ann = await app.signIn(await app.newDevice(), ANN);
  const key = await app.serverKey();
  for (const page of [dana, ben]) await talkToAgent(page, "assistant");
  await send(dana, "order a pizza");
  await dana.locator(".proposal button:enabled", { hasText: "Yes" }).click();
  await waitForCertified(dana, "Done: Order a pizza");
  const receipt = await dana.getByRole("link", { name: "Save receipt" }).first().getAttribute("href");
  const receiptText = await (await dana.request.get(receipt)).text();
  await writeTo(dana, BEN);
  await dana.locator("input[type=file]").setInputFiles(QUOTE);
  await post(dana, OFFER);
  await choose(ben, USER);
  await press(ben, "Accept");
  await exportTo(ben, machine.file("then.jsonl"));

  // Back up in the middle of a conversation.
  await writeTo(ben, ANN);
  await post(ben, "Before the backup");
  await choose(ann, BEN);
  await press(ann, "Accept");
  const [pin] = /CONCLAVE_REGISTRY_KEY=\S+/.exec(await follow("backup"));
  const backupMs = Date.now() - AGO_MS;
  const assertPast = (time) => assert.ok(startMs <= Date.parse(time) && Date.parse(time) <= backupMs, time);
  await post(ann, "After the backup");

  // Pin the Registry's key as the backup command advises, then destroy the server's data and Dana's browser. The first
  // new visitor arrives before the operator has noticed the outage.
  await dana.context().close();
  await stop();
  setVariable(pin);
  fs.rmSync(machine.file(STATE), { recursive: true });
  await start(pastWorker);
  const first = await arrive(BEN, /failed|offline|waiting/);
  await first
    .getByRole("alert")
    .getByText("The service is currently unavailable. This page will keep trying.")
    .waitFor();
  await send(ben, "During the outage");
  assert.match(await follow("status", 3), /waiting for a restore/);

  // Restore the backup. The backend serves requests again, but the assistant has lost its key. Even so, Dana's new
  // browser can save her receipt.
  assert.match(await follow("restore", 3), /Orders added: 1\.[^]*previousNames: \["assistant"\]/);
  const second = await arrive(USER, "online");
  const fingerprint = await saveReceipt(second, machine.file("receipt.jsonl"));
  assert.equal(machine.read("receipt.jsonl"), receiptText);
  await press(second, "Chat with the assistant");
  await second.getByRole("alert").getByText("The assistant is currently unavailable. Try again later.").waitFor();
  assert.match(await follow("status", 3), /Health check +passes[^]*name-taken[^]*previousNames: \["assistant"\]/);
  const [token] = /CONCLAVE_OPERATOR_TOKEN=\S+/.exec(machine.read(".dev.vars"));
  const checking = machine.shell(`${token} node node_modules/conclave/conclave.mjs check $CONCLAVE_URL/conclave`);
  assert.match(await waitForExit(checking, 1), /^agent +failed/m);

  // The open pages recover by themselves, and their history has no gap.
  await app.isReady(first);
  for (const page of [ann, ben])
    for (const text of ["Before the backup", "After the backup", "During the outage"])
      await waitForCertified(page, text);
  await ann.close();

  // Deploy a replacement assistant under a new name. It answers every browser, regardless of when that browser first
  // visited.
  await follow("suspend");
  await stop();
  applyDiff(machine, "worker/assistant.ts");
  await start(pastWorker);
  const third = await app.signIn(await app.newDevice());
  assert.match(await follow("status"), /^Agent +works$/m);
  for (const visitor of [ben, first, second, third]) {
    await visitor.reload();
    await talkToAgent(visitor, "assistant-2");
    await visitor.close();
  }

  // 400 days later, Ben sees Dana's post with its original date, and downloads her file from the restored backend.
  await stop();
  assert.notDeepEqual(rowsWith(machine, USER), []);
  await start();
  const later = await app.open(ben.context());
  await choose(later, USER);
  const shown = await later.locator(".conclave-post", { hasText: OFFER }).locator("time").getAttribute("datetime");
  assertPast(shown);
  const [download] = await Promise.all([
    later.waitForEvent("download"),
    later.getByRole("button", { name: "Download" }).click(),
  ]);
  await download.saveAs(machine.file(QUOTE.name));
  assert.deepEqual(fs.readFileSync(machine.file(QUOTE.name)), QUOTE.buffer);
  await exportTo(later, machine.file("now.jsonl"));
  await app.isReady(await app.open(ann.context()));
  await choose(later, ANN);
  await post(later, "A year later");
  await exportTo(later, machine.file("restored.jsonl"));

  // A new device works too.
  const page = await app.signIn(await app.newDevice());
  await talkToAgent(page, "assistant-2");
  assert.deepEqual(app.errors, []);

  // Erase Dana. A second run finds nothing, and the backup does not bring her order back.
  await browser.close();
  assert.match(await follow("erase"), /Devices erased: 4\nConversations erased: 3\n/);
  assert.match(await follow("erase"), /Devices erased: 0\nConversations erased: 0\n/);
  assert.match(await follow("restore-orders"), /added: 0\. Already present: 0\. Skipped for erased users: 1\./);
  await stop();
  assert.deepEqual(rowsWith(machine, USER), []);

  // Ben's old and new exports both prove Dana's post and file against the original Registry key, and the old export
  // keeps its date. Only their completeness is unproven: the browsers confirmed the old export using their real clocks
  // while the server's clock was set back, and Dana's lost browser cannot confirm the new one.
  async function verifyOffer(file) {
    const report = JSON.parse(await machine.run(6, "verify", file, QUOTE.name, "--key", key, "--json"));
    const uncertain = report.findings.filter(({ support }) => support !== "full").map(({ topic }) => topic);
    assert.deepEqual(uncertain, ["completeness"], JSON.stringify(report.findings));
    assert.equal(report.messages[0].parts[0].text, OFFER);
    return report;
  }
  assertPast((await verifyOffer("then.jsonl")).existedBefore);
  await verifyOffer("now.jsonl");

  // The restored receipt verifies against the fingerprint that the page showed.
  assert.match(await machine.run(6, "verify", "receipt.jsonl", "--key", fingerprint), /Order a pizza/);

  // The conversation that spans the restore verifies without warnings.
  const report = await machine.run(0, "verify", "restored.jsonl", "--key", key);
  assert.match(report, /^These 4 messages, in this order, are signed/);
});
