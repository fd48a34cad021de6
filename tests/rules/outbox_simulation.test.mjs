// @ts-nocheck
// A seeded simulation of the outbox (decision 0088). Ann's tabs close and crash, her uploads fail, her storage fills up
// and her login changes, while she keeps pressing Send. Each post that Send accepted must be certified exactly once and
// in order, or stay visible with its reason. Nothing that was written under another login may leave by itself.

import assert from "node:assert/strict";
import { test } from "node:test";
import { RegistryService } from "../../web-client/ts/backend/transport/protobuf.ts";
import { CallFailure, localStatus } from "../../web-client/ts/backend/transport/status.ts";
import { encode } from "../../web-client/ts/backend/transport/wire.ts";
import { LoginClient } from "../../web-client/ts/endpoint/login/login_client.ts";
import { LoginWatcher } from "../../web-client/ts/endpoint/login/login_watcher.ts";
import { ConclaveError } from "../../web-client/ts/rules/errors.ts";
import { MINUTE, SECOND } from "../support/year/scheduler.mjs";
import { pdf, twoMembers } from "../support/year/two_members.mjs";

const SEEDS = 40;
const STEPS = 40;
const UPLOAD_ERRORS = [
  ["network-unavailable", true],
  ["resource-exhausted", true],
  ["too-large", false],
];

class Browser {
  /** Whose login the browser has. */
  caller = "ann";
  tabs = [];
  /** Every press of Send, in order. */
  sends = [];
  #note = { state: "signed-in", at: 0 };

  constructor(members) {
    Object.assign(this, members, { time: members.world.time, engine: members.ann.engine });
    members.ann.process.crash();
  }

  pick(choices) {
    return choices[this.time.draw(choices.length)];
  }

  /** Opens a tab as `admitLogin` would: not for another user, and offline only unless the login is known to be over. */
  open() {
    const isOnline = this.engine.reachesDeployment;
    if (isOnline && this.caller !== "ann") this.#note = { state: "ended", at: Date.now() };
    else if (isOnline && this.#note.state === "ended") this.#note = { state: "signed-in", at: Date.now() };
    if (this.#note.state === "ended") return;
    const tab = this.openTab(this.engine, this.ben.engine);
    const notes = { read: () => this.#note, write: (state, at) => (this.#note = { state, at }) };
    const unary = async () => {
      const userId = await this.engine.roundTrip(() => this.caller).catch(() => undefined);
      if (!tab.process.isRunning) await new Promise(() => undefined);
      if (userId === undefined) throw new CallFailure(localStatus("unavailable", "the network is down"));
      return { message: encode(RegistryService.method.getCaller.output, { userId }) };
    };
    const connection = { url: "https://deployment.test", unary, treatCredentialAsLogin: () => undefined };
    const admitted = { login: { user: "user:ann" }, notes, status: isOnline ? "confirmed" : "doubted" };
    const login = (tab.internals.login = new LoginWatcher(connection, admitted, undefined));
    const call = (operation, args) =>
      operation === "judgeHeld" ? tab.process.call(operation, args) : Promise.resolve();
    new LoginClient({ call, log: tab.process.log, closed: tab.process.closed }, login);
    tab.process.onStop = () => {
      login.stop();
      this.tabs = this.tabs.filter((other) => other !== tab);
    };
    this.tabs.push(tab);
  }

  returnToTabs() {
    for (const tab of this.tabs) tab.internals.login.dispatch({ kind: "returned" });
  }

  send(tab, fileCount) {
    const text = `post ${this.sends.length}`;
    const send = { text, tab, by: this.caller, startedAt: this.time.tick() };
    const files = Array.from({ length: fileCount }, (_, index) => pdf(`${text}.${index}`));
    this.sends.push(send);
    tab.view.send(text, { files }).then(
      () => (send.acceptedAt = this.time.tick()),
      (error) => (send.error = error),
    );
  }

  /** Calls `retryUnsent` or `removeUnsent`, which only Ann does, for one of the rows in the outbox. */
  decide(tab, action) {
    const row = this.pick([undefined, ...tab.rows().filter(({ outbox }) => outbox)]);
    const send = row && this.sends.find(({ text }) => text === row.content[0].text);
    if (send === undefined || this.caller !== "ann") return;
    send[action] = "asked";
    tab.view[action](row).then(
      () => (send[action] = "done"),
      () => undefined,
    );
  }

  step() {
    const tab = this.pick(this.tabs);
    const { disk } = this.engine;
    const [code, retryable] = this.pick(UPLOAD_ERRORS);
    const refuse = () => Promise.reject(new ConclaveError(code, "no", { retryable }));
    this.pick([
      ...Array(4).fill(() => tab && this.send(tab, this.pick([0, 0, 1, 2]))),
      ...Array(2).fill(() => this.tabs.length < 3 && this.open()),
      () => tab?.process.crash(),
      () => tab && (tab.process.writesLeft = 1 + this.time.draw(3)),
      () => tab && this.decide(tab, this.pick(["retryUnsent", "removeUnsent"])),
      () => (this.bucket.onUpload = this.pick([refuse, () => this.time.sleep(10 * SECOND), () => undefined])),
      () => (disk.isFull = this.time.draw(3) === 0),
      () => (this.engine.setNetwork(this.time.draw(3) > 0), this.returnToTabs()),
      () => this.signIn(this.pick(["ann", "ann", "mal"])),
    ])();
  }

  /** Changes the login. Signing in again after another user starts a new session, as `admitLogin` notes it. */
  signIn(caller) {
    if (caller === "ann" && this.caller !== "ann") this.#note = { state: "ended", at: Date.now() };
    this.caller = caller;
    this.returnToTabs();
  }

  async recover() {
    for (const tab of this.tabs) tab.process.crash();
    this.signIn("ann");
    this.engine.disk.isFull = false;
    this.bucket.onUpload = () => undefined;
    this.engine.setNetwork(true);
    await this.pass();
    this.open();
    await this.pass(MINUTE);
    return this.tabs[0];
  }
}

async function simulate(t, seed, totals) {
  const browser = new Browser(await twoMembers({ seed, hasStarted: seed % 4 > 0 }));
  const { sends, ben, pass, done, time } = browser;
  t.mock.method(Date, "now", () => time.now);
  browser.open();
  for (let step = 0; step < STEPS; step++) {
    browser.step();
    await pass(browser.pick([1, 5, 30, 300, 20 * SECOND]));
  }
  const tab = await browser.recover();
  const isPost = (text) => text.startsWith("post");
  const certified = () =>
    (ben.engine.storedAt(browser.engine.address)?.history ?? []).map(({ content }) => content[0].text).filter(isPost);

  const unsent = tab.view.get().rows.filter(({ status }) => status !== "certified");
  assert.ok(
    unsent.every(({ outbox, error }) => outbox && error),
    "every unsent post gives its reason",
  );
  const placed = [...certified(), ...unsent.map(({ content }) => content[0].text)];
  assert.equal(new Set(placed).size, placed.length, "no post is there twice");
  for (const send of sends) {
    const { text, by, error, acceptedAt, removeUnsent, retryUnsent } = send;
    if (error && error.code !== "delivery-pending") assert.ok(!placed.includes(text), `${text} was rejected`);
    if (removeUnsent === "done") assert.ok(!placed.includes(text), `${text} was removed`);
    if (acceptedAt && !removeUnsent) assert.ok(placed.includes(text), `${text} was accepted`);
    if (by !== "ann" && !retryUnsent) assert.ok(!certified().includes(text), `${text} was written by ${by}`);
    for (const later of sends.slice(sends.indexOf(send) + 1)) {
      const isOrdered = later.tab === send.tab || later.startedAt > acceptedAt;
      if (isOrdered && placed.includes(later.text))
        assert.ok(placed.indexOf(text) < placed.indexOf(later.text), `${later.text} overtook ${text}`);
    }
  }
  totals.certified += certified().length;
  for (const { errorCode } of unsent) totals[errorCode] = (totals[errorCode] ?? 0) + 1;

  for (const row of unsent) if (row.status === "failed") await done(tab.view.retryUnsent(row));
  await pass(MINUTE);
  assert.deepEqual(certified(), placed, "a retry sends the rest");
  for (const row of await done(Array.fromAsync(ben.view.scan())))
    for (const file of row.files)
      assert.equal(await (await done(ben.endpoint.download(file))).text(), `%PDF ${file.name}`);
  tab.process.crash();
}

test("each post that Send accepts is certified exactly once and in order, or stays visible with its reason", async (t) => {
  const totals = { certified: 0 };
  for (let seed = 1; seed <= SEEDS; seed++)
    await simulate(t, seed, totals).catch((cause) => assert.fail(`seed ${seed}: ${cause.stack}`));
  for (const outcome of ["certified", "too-large", "unauthenticated", "delivery-pending"])
    assert.ok(totals[outcome] > 0, `no post ended as ${outcome}: ${JSON.stringify(totals)}`);
});
