// The drill of a lost server and a lost browser, on the packed starter. Its commands and edits come from docs/backup.md and
// apps/approvals/docs/receipts.md. All up to the restore happens 400 days ago. The link is not delayed, because no step depends on a race.
//
// Users keep coming: at each step a new browser opens the app and stays, and orders are placed.

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { DatabaseSync } from "node:sqlite";
import { test } from "node:test";
import { ApprovalApp, USER } from "../support/approval_app.mjs";
import { launch } from "../support/browser.mjs";
import { setClockBack, writePastWorker } from "../support/past.mjs";
import { finished, pressCtrlC, serving, UserMachine } from "../support/release.mjs";
import { read } from "../support/samples.mjs";

const AGO_MS = 400 * 86_400_000;
const OTHER_USER = "ben@example.org";
const STATE = ".wrangler/state";

/** The guides' code blocks, by the name in their fence, as in `sh backup`. */
const blocks = Object.fromEntries(
  [...(read("docs/backup.md") + read("apps/approvals/docs/receipts.md")).matchAll(/^```\w+ (\S+)\n([^]*?)^```$/gm)].map(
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

/** A text as it is in UTF-8, in UTF-16, in hexadecimal, and at each position inside base64url. */
function spellingsOf(text) {
  const inBase64 = (offset) =>
    Buffer.from(" ".repeat(offset) + text)
      .toString("base64url")
      .slice(offset && offset + 1, -2);
  return [text, Buffer.from(text, "utf16le"), Buffer.from(text).toString("hex"), ...[0, 1, 2].map(inBase64)];
}

/** Reads every row of every Durable Object. Returns the class and the table of each row that has `text`. */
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

test("a receipt and its file outlast the server, the browser and 400 days, and then their user is erased", async (t) => {
  const machine = new UserMachine();
  const browser = await launch();
  t.after(() => browser.close().finally(() => machine.stop()));
  await machine.initStarter("approvals");
  // The page changes only once, so it need not be built at each start.
  machine.write("wrangler.jsonc", machine.read("wrangler.jsonc").replace(/^ *"build":.*\n/m, ""));
  const build = () => finished(machine.shell("npm run build"));
  const pastWorker = writePastWorker(machine, AGO_MS);
  let server, app;
  /** The address stays, so that a browser finds its store again. */
  let port = 0;

  const stop = () => pressCtrlC(server);
  async function start(main = "") {
    server = machine.shell(`node_modules/.bin/wrangler dev ${main} --ip 127.0.0.1 --port ${port} --inspector-port 0`);
    machine.env.CONCLAVE_URL = await serving(server);
    ({ port } = new URL(machine.env.CONCLAVE_URL));
    app = new ApprovalApp(browser, machine.env.CONCLAVE_URL);
  }
  /** Runs a block of the guides, and confirms where a person would. */
  const follow = (name, code = 0) =>
    finished(
      machine.shell(
        blocks[name]
          .replaceAll("npx conclave", "node node_modules/conclave/conclave.mjs")
          .replace(/ operate /g, "$&--yes "),
      ),
      code,
    );
  const order = async (page, id) => (await page.request.post(`/api/orders?id=${id}`)).status();
  async function approveOrder(page, id) {
    assert.equal(await order(page, id), 202);
    await app.approve(page);
    await page.getByRole("log").getByText("I have ordered the chairs").waitFor();
  }
  const evidenceOn = async (page, folder) =>
    (await app.saveEvidence(page, machine.file(folder))).map((file) => fs.readFileSync(file));

  async function pastDevice() {
    const device = await app.newDevice();
    await device.addInitScript(setClockBack, AGO_MS);
    return device;
  }

  // Approve with a file, back up, and pin the key as the backup says.
  await build();
  await start(pastWorker);
  const lostPage = await app.signIn(await pastDevice());
  await approveOrder(lostPage, "order-1");
  const [, quote] = await evidenceOn(lostPage, "then");
  const key = await app.serverKey();
  assert.equal(await order(lostPage, "left-open"), 202);
  const regular = await app.signIn(await pastDevice(), OTHER_USER);
  const backedUpText = await follow("backup");
  assert.match(backedUpText, /Receipts of "agent:shop".*: 1\n/);
  const backupMs = Date.now() - AGO_MS;
  assert.match(await follow("check-receipts", 4), /intact.*"order-1"/);

  /** A user arrives in a new browser. The shop must take no order yet, because it cannot know which keys are used. */
  async function arrive(user, status) {
    const page = await app.submitLogin(await pastDevice(), user);
    await page.getByRole("status").filter({ hasText: status }).waitFor();
    assert.deepEqual([await order(page, "order-1"), await order(regular, "too-early")], [503, 503]);
    return page;
  }

  // Lose the server and a browser. The first user comes before the operator has noticed.
  await lostPage.context().close();
  await stop();
  machine.write(".dev.vars", `${machine.read(".dev.vars")}${/CONCLAVE_REGISTRY_KEY=\S+/.exec(backedUpText)}\n`);
  fs.rmSync(machine.file(STATE), { recursive: true });
  await start(pastWorker);
  const first = await arrive(OTHER_USER, /failed|offline|waiting/);
  await first.getByRole("alert").getByText("The service is unavailable for now. This page keeps trying.").waitFor();
  await first.getByRole("button", { name: "Start a purchase" }).click();
  await first.getByRole("alert").getByText("The shop is unavailable for now. Try again later.").waitFor();
  assert.match(await follow("status", 3), /waits for a restore/);

  // Restore. The backend serves again, and the agent has lost its key.
  assert.match(await follow("restore", 3), /formerly: \["shop"\]/);
  const second = await arrive(USER, "online");
  assert.match(await follow("status", 3), /Health check +passes[^]*name-taken[^]*formerly: \["shop"\]/);
  const [token] = /CONCLAVE_OPERATOR_TOKEN=\S+/.exec(machine.read(".dev.vars"));
  const checking = machine.shell(`${token} node node_modules/conclave/conclave.mjs check $CONCLAVE_URL/conclave`);
  assert.match(await finished(checking, 1), /^agent +failed/m);
  await app.isReady(first);

  // Deploy the successor. It opens, and waits for the receipts.
  await follow("suspend");
  await stop();
  for (const file of ["worker/shop.ts", "src/shop.ts"]) applyDiff(machine, file);
  await Promise.all([build(), start(pastWorker)]);
  const third = await arrive(USER, "online");
  assert.match(await follow("status", 3), /takes no new request[^]*--receipts-only/);
  assert.match(await follow("add-receipts"), /2 added/);
  assert.match(await follow("add-receipts"), /0 added, 2 already there/);
  assert.match(await follow("status"), /^Agent +works$/m);

  // Every browser works with the new page, and no history has a gap.
  const visitors = [first, regular, second, third];
  for (const visitor of visitors) await visitor.reload();
  await app.isReady(first);
  await approveOrder(first, "too-early");
  for (const visitor of visitors) {
    await app.showsApproved(visitor);
    assert.equal(await visitor.getByText("may be missing").count(), 0);
    await visitor.context().close();
  }

  // 400 days later, a new device shows the receipt with its true date, and opens the file.
  await stop();
  assert.notDeepEqual(rowsWith(machine, USER), []);
  await start();
  const page = await app.signIn(await app.newDevice());
  await app.showsApproved(page);
  const shownMs = Date.parse(await page.locator("article summary time").getAttribute("datetime"));
  const [receipt, file] = await evidenceOn(page, "now");
  assert.deepEqual(file, quote);
  const [backedUp] = fs.globSync(machine.file("backups/*/receipts/*"));
  assert.equal(receipt.toString().trim(), fs.readFileSync(backedUp, "utf8"));
  const datedMs = Date.parse(JSON.parse(receipt).timestamp.time);
  assert.ok(shownMs <= backupMs && datedMs <= backupMs, "the dates are those of the approval");
  await machine.run(0, "verify", "now", "--key", key);

  // The used key asks nobody, and a new order works. The shop has lost its own row, so it takes the key for another buyer's.
  assert.equal(await order(page, "order-1"), 409);
  await approveOrder(page, "order-2");
  assert.equal(await page.getByRole("article").count(), 2);
  assert.match(
    await machine.run(0, "approvals"),
    /order-1 +approved.*\n.*left-open +lost.*\n.*too-early +approved.*\n.*order-2 +approved/,
  );
  assert.deepEqual(app.errors, []);

  // Erase the user with her receipts. A second run finds nothing.
  await page.context().close();
  assert.match(await follow("erase"), /Devices erased: 4\n[^]*Receipts deleted: 3. Files deleted: 3\n/);
  assert.match(await follow("erase"), /Devices erased: 0\n[^]*Receipts deleted: 0. Files deleted: 0\n/);
  await stop();
  assert.deepEqual(rowsWith(machine, USER), []);
});
