// Tests in Chromium that a sign-out seals a user's store, and that only their next login opens it, whatever happens to
// the page or the deployment in between. The pages use no worker, so that a test can stop their transactions.

import assert from "node:assert/strict";
import path from "node:path";
import { after, before, describe, test } from "node:test";
import { Endpoint } from "../../target/client-package/dist/node.js";
import { Deployment, temporaryFolder } from "../support/deployment.mjs";
import { OPERATOR, operate, postCommand } from "../support/operator.mjs";
import { dumpOrigin, findInOrigin } from "../support/origin_storage.mjs";
import { inBrowser } from "../support/suite.mjs";
import { until } from "../support/until.mjs";
import { loginToken, PROGRAM_KEY, WITH_USERS } from "../support/users.mjs";

const folder = temporaryFolder();
const settings = {
  shards: 1,
  state: path.join(folder.path, "state"),
  variables: { ...WITH_USERS, ...OPERATOR, CONCLAVE_FILES_ENABLED: "true", CONCLAVE_RATE_SEALING_KEY: "1000/1" },
};
const GET_KEY = "**/GetSealingKey";
const isFrame = (line) => line.includes('| local | ["sealed",');
const isMarker = (line) => line.includes('| local | ["sealed"] |');

async function answerWithOtherKey(route) {
  const response = await route.fetch();
  const body = await response.body();
  // The key follows the frame's header and the field's tag and length.
  body[7] ^= 1;
  await route.fulfill({ response, body });
}

describe("sealing a store at sign-out", () => {
  const suite = inBrowser(settings);
  const openShop = () =>
    Endpoint.open({
      url: suite.deployment.url,
      name: "shop",
      credential: PROGRAM_KEY,
      store: path.join(folder.path, "shop.db"),
    });
  let shop;
  before(async () => (shop = await openShop()));
  after(async () => {
    await shop.close();
    folder.remove();
  });

  /** Opens a page that has not loaded the client yet. */
  async function blankPage(context) {
    const page = await context.newPage();
    await page.route("**/blank.html", (route) => route.fulfill({ contentType: "text/html", body: "" }));
    await page.goto(`${suite.deployment.url}/blank.html`);
    return page;
  }

  /** Gives a page the client, and `user`'s session if there is one. `attempt` turns a rejection into its code. */
  async function load(page, user) {
    await page.evaluate(
      async (token) => {
        Object.assign(window, await import("/client/index.js"), await import("/client/app.js"), { token });
        const logOut = () => void (window.token = null);
        window.options = { url: location.origin, credential: () => window.token, logOut, worker: false };
        window.attempt = (promise) =>
          promise.then(
            () => "ok",
            ({ code, retryable }) => code + (retryable ? "?" : ""),
          );
      },
      user === undefined ? null : await loginToken(user),
    );
    return page;
  }
  const visit = async (context, user) => load(await blankPage(context), user);

  const open = (page, more = {}) =>
    page.evaluate(
      (more) =>
        window.attempt(window.Endpoint.open({ ...window.options, ...more }).then((it) => (window.endpoint = it))),
      more,
    );
  const signOut = (page, how) => page.evaluate((how) => window.attempt(window.signOut(window.endpoint, how)), how);
  const inspect = (page, user) =>
    page.evaluate((user) => window.Endpoint.inspect({ url: location.origin, user: `user:${user}` }), user);
  const textsOf = (page) =>
    page.evaluate(async () =>
      (await window.endpoint.history("agent:shop")).entries.map(({ content }) => content[0].text),
    );
  const hasKey = async (page) => (await findInOrigin(page, ['["sealing-key"]'])).length === 1;
  const storeRows = async (page) => (await page.evaluate(dumpOrigin)).filter((line) => !line.startsWith("storage |"));

  /** Opens `user`'s device in a new profile, with one post and one value. */
  async function signIn(user, more) {
    const context = await suite.browser.newContext();
    const page = await visit(context, user);
    assert.equal(await open(page, more), "ok");
    const address = await page.evaluate(() => window.endpoint.address);
    await shop.accept(address);
    await page.evaluate(async () => {
      await window.endpoint.send("agent:shop", "secret order");
      await window.endpoint.values.put("secret name", "secret value");
    });
    await until("the sealing key", () => hasKey(page));
    return { context, page, address };
  }

  async function assertOpens(context, user, address) {
    const page = await visit(context, user);
    assert.equal(await open(page), "ok");
    assert.deepEqual(await page.evaluate(() => window.endpoint.address), address);
    assert.deepEqual(await textsOf(page), ["secret order"]);
    return page;
  }

  /** Unseals the store, and stops the opening before the engine can write anything. */
  const unsealOnly = (page) =>
    page.evaluate(() => window.attempt(window.Endpoint.open({ ...window.options, wasm: new Uint8Array() })));

  /** Makes the page's `count`th writing transaction throw `failure`, or without one, hang as if the page had died. */
  const failWrite = (page, count, failure) =>
    page.evaluate(
      ([count, failure]) => {
        const { transaction } = IDBDatabase.prototype;
        IDBDatabase.prototype.transaction = function (tables, mode, ...rest) {
          const started = transaction.call(this, tables, mode, ...rest);
          if (mode !== "readwrite" || --count !== 0) return started;
          if (failure) throw new DOMException("injected", failure);
          window.hasDied = true;
          // The requests still run, but are never committed.
          const spin = () => (started.objectStore(started.objectStoreNames[0]).count().onsuccess = spin);
          spin();
          return started;
        };
      },
      [count, failure],
    );

  test("offline, nothing of the user remains readable, and their next login restores every byte", async () => {
    const { context, page, address } = await signIn("ann@example.org");
    await using ben = await Endpoint.open({
      url: suite.deployment.url,
      credential: await loginToken("ben@example.org"),
      store: ":memory:",
    });
    await page.evaluate((from) => window.endpoint.accept(from), ben.address);
    const file = await ben.attach(new File(["secret terms"], "secret.txt"));
    await ben.send(address, [{ type: "text", text: "secret contract" }, file]);
    await until("the fetched file", async () => (await findInOrigin(page, ['"state":"fetched"'])).length > 0);
    await context.setOffline(true);
    await page.evaluate(async () => {
      const files = [new File(["secret photo"], "secret.bin")];
      await window.conversation(window.endpoint, "agent:shop").send("secret and unsent", { files });
      await window.endpoint.close();
      // A migration's backup, which remains while the migrated store fails to start.
      const [{ name }] = (await indexedDB.databases()).filter(({ name }) => name.endsWith(" key"));
      const opening = indexedDB.open(name.replace(/key$/, "backup"));
      opening.onupgradeneeded = () =>
        opening.result.createObjectStore("local").put(new TextEncoder().encode("secret backup"), ["agent"]);
      await new Promise((resolve) => (opening.onsuccess = resolve));
      opening.result.close();
    });
    const secrets = ["secret", "@example.org", address.slice("agent:".length)];
    assert.ok((await findInOrigin(page, secrets)).length > 5);
    const rows = await storeRows(page);

    assert.equal(await signOut(page), "ok");
    assert.deepEqual(await findInOrigin(page, [...secrets, "sealing-key"]), []);
    const readable = (await storeRows(page)).filter((line) => line.includes("| local |") && !isFrame(line));
    assert.deepEqual(
      readable.map((line) => line.split(" | ")[2]),
      ['["addresses"]', '["note-version"]', '["sealed"]'],
    );
    assert.equal(await inspect(page, "ann@example.org"), "sealed");

    await context.setOffline(false);
    await unsealOnly(await visit(context, "ann@example.org"));
    assert.deepEqual(await storeRows(page), rows);
    const back = await visit(context, "ann@example.org");
    assert.equal(await open(back), "ok");
    await until("the waiting post", async () => (await shop.history(address)).entries.length === 2);
    const download = (part) => back.evaluate(async (part) => (await window.endpoint.download(part)).text(), part);
    await context.route("**/files/*", (route) => route.abort());
    assert.equal(await download(file.value), "secret terms");
  });

  test("another user's login, no login, a worker and a wrong key open nothing and change nothing", async () => {
    const storageName = "shared";
    const { context, page } = await signIn("cat", { storageName });
    assert.equal(await signOut(page), "ok");
    const rows = await storeRows(page);
    const asCat = { storageName, user: "user:cat", readOnly: true };
    assert.equal(await open(await visit(context, "dan"), { storageName }), "wrong-store");
    assert.equal(await open(await visit(context, "dan"), asCat), "sealed?");
    assert.equal(await open(await visit(context), asCat), "sealed?");
    assert.equal(await open(await visit(context, "dan"), { storageName, name: "dan" }), "sealed?");
    const inWorker = await page.evaluate(
      async (credential) => {
        const options = JSON.stringify({ url: location.origin, credential, storageName: "shared" });
        const source = `import { Endpoint } from "${location.origin}/client/index.js";
        Endpoint.open(${options}).then(() => postMessage("ok"), ({ code }) => postMessage(code));`;
        const worker = new Worker(URL.createObjectURL(new Blob([source], { type: "text/javascript" })), {
          type: "module",
        });
        return (await new Promise((resolve) => (worker.onmessage = resolve))).data;
      },
      await loginToken("cat"),
    );
    assert.equal(inWorker, "sealed");
    assert.equal(
      await page.evaluate(() => window.attempt(window.Endpoint.rollBackMigration({ storageName: "shared" }))),
      "sealed?",
    );

    const misled = await visit(context, "cat");
    await misled.route(GET_KEY, answerWithOtherKey);
    assert.equal(await open(misled, { storageName }), "sealed");
    assert.deepEqual(await storeRows(page), rows);
    assert.equal(await open(await visit(context, "cat"), { storageName }), "ok");
  });

  test("a key that was issued to another login is never stored", async () => {
    const page = await visit(await suite.browser.newContext(), "eve");
    const authorization = `Bearer ${await loginToken("fay")}`;
    await page.route(GET_KEY, (route) => route.continue({ headers: { ...route.request().headers(), authorization } }));
    const answered = page.waitForResponse(GET_KEY);
    assert.equal(await open(page), "ok");
    await answered;
    assert.equal(await signOut(page), "ok");
    assert.equal(await hasKey(page), false);
    assert.equal(await inspect(page, "eve"), "reopen");
  });

  test("signOut() fetches the key again, whether the start got none or one that has been replaced", async () => {
    for (const answer of [(route) => route.abort(), answerWithOtherKey]) {
      const page = await visit(await suite.browser.newContext(), "gus");
      await page.route(GET_KEY, answer, { times: 1 });
      assert.equal(await open(page), "ok");
      if (answer === answerWithOtherKey) await until("the sealing key", () => hasKey(page));
      assert.equal(await signOut(page), "ok");
      assert.equal(await inspect(page, "gus"), "sealed");
      assert.equal(await open(await load(page, "gus")), "ok");
    }
  });

  test("a page that dies at any write of sealing loses nothing, and the next page to load finishes", async () => {
    const { context, page: first, address } = await signIn("hal");
    await first.evaluate(() => window.endpoint.close());
    const rows = await storeRows(first);
    let deaths = 0;
    for (let isDone = false; !isDone; deaths += 1) {
      const page = await visit(context, "hal");
      await failWrite(page, deaths + 1);
      await page.evaluate(() => void window.signOut(window.options).then(() => (window.isDone = true)));
      await page.waitForFunction(() => window.hasDied || window.isDone);
      isDone = await page.evaluate(() => window.isDone === true);
      await page.close();
      const next = await visit(context);
      await next.waitForFunction(() => !Object.keys(localStorage).some((key) => key.startsWith("conclave store ")));
      assert.deepEqual(await findInOrigin(next, ["secret"]), []);
      await unsealOnly(await load(next, "hal"));
      assert.deepEqual(await storeRows(next), rows);
      await next.close();
    }
    assert.ok(deaths > 5, `${deaths} writes`);
    await assertOpens(context, "hal", address);
  });

  test("a page that dies at any write of unsealing loses nothing, whether a login or a sign-out follows", async () => {
    const { context, page: first } = await signIn("ida");
    await first.evaluate(() => window.endpoint.close());
    const rows = await storeRows(first);
    const signOutAgain = () => first.evaluate(() => window.signOut({ ...window.options, user: "user:ida" }));
    let deaths = 0;
    for (let isDone = false; !isDone; deaths += 1) {
      await signOutAgain();
      const page = await visit(context, "ida");
      await failWrite(page, deaths + 1);
      void unsealOnly(page).then(() => (isDone = true), String);
      await until("the end", async () => isDone || page.evaluate(() => window.hasDied));
      await page.close();
      if (deaths % 2 === 1) {
        await signOutAgain();
        assert.deepEqual(await findInOrigin(first, ["secret"]), []);
      }
      await unsealOnly(await load(first, "ida"));
      assert.deepEqual(await storeRows(first), rows);
    }
    assert.ok(deaths > 5, `${deaths} writes`);
  });

  test("without room for the copy, the user is signed out, the call rejects and nothing is lost", async () => {
    const { context, page, address } = await signIn("jon");
    await page.evaluate(() => window.endpoint.close());
    await failWrite(page, 3, "QuotaExceededError");
    assert.equal(await signOut(page), "quota-exceeded?");
    assert.equal(await page.evaluate(() => window.token), null);
    assert.deepEqual((await storeRows(page)).filter(isFrame), []);
    await assertOpens(context, "jon", address);
  });

  test("a copy that reads back damaged never replaces the rows", async () => {
    const { page } = await signIn("kim");
    await page.evaluate(async () => {
      await window.endpoint.close();
      const { put } = IDBObjectStore.prototype;
      IDBObjectStore.prototype.put = function (value, key) {
        return put.call(this, `${key}` === "sealed,2" ? value.with(0, value[0] ^ 1) : value, key);
      };
    });
    const rows = await storeRows(page);
    assert.equal(await signOut(page), "corrupt");
    assert.deepEqual(await storeRows(page), rows);
  });

  test("signOut() ends an endpoint in a worker, and two tabs can then sign in at once", async () => {
    const { context, page, address } = await signIn("lea");
    await page.evaluate(
      async (credential) => {
        await window.endpoint.close();
        const source = `import { Endpoint } from "${location.origin}/client/index.js";
          const endpoint = await Endpoint.open(${JSON.stringify({ url: location.origin, credential })});
          postMessage("open");
          postMessage((await endpoint.closed).code);`;
        const worker = new Worker(URL.createObjectURL(new Blob([source], { type: "text/javascript" })), {
          type: "module",
        });
        await new Promise((resolve) => (worker.onmessage = resolve));
        window.ended = new Promise((resolve) => (worker.onmessage = ({ data }) => resolve(data)));
      },
      await loginToken("lea"),
    );
    assert.equal(await signOut(page), "ok");
    assert.equal(await page.evaluate(() => window.ended), "sealed");
    await Promise.all([assertOpens(context, "lea", address), assertOpens(context, "lea", address)]);
  });

  test("`keepReadable` seals nothing, and clearing the notes does not prevent sealing", async () => {
    const { context, page } = await signIn("max");
    assert.equal(await signOut(page, { keepReadable: "yes" }), "invalid-options");
    assert.equal(await signOut(page, { keepReadable: true }), "ok");
    const reader = await visit(context);
    assert.equal(await open(reader, { user: "user:max", readOnly: true }), "ok");
    assert.deepEqual(await textsOf(reader), ["secret order"]);

    const back = await visit(context, "max");
    await back.evaluate(() => (window.options.logOut = () => localStorage.clear()));
    assert.equal(await open(back), "ok");
    assert.equal(await signOut(back), "ok");
    assert.deepEqual(await findInOrigin(back, ["secret"]), []);
    assert.equal(await open(back), "ok");
    await back.evaluate(() => (localStorage.clear(), window.signOut(window.options)));
    assert.deepEqual(await findInOrigin(back, ["secret"]), []);
  });

  test("a session whose logout has failed opens nothing, even read-only", async () => {
    const { context, page } = await signIn("ned");
    await page.evaluate(() =>
      window.signOut({ ...window.options, logOut: () => Promise.reject(new TypeError("offline")) }),
    );
    assert.equal(await open(await visit(context, "ned"), { user: "user:ned", readOnly: true }), "sealed?");
  });

  test("a suspended user can read and export their history, which stays sealed", async () => {
    const { context, page } = await signIn("oli");
    assert.equal(await signOut(page), "ok");
    await postCommand(suite.deployment.url, "suspend-caller", { caller: "user:oli" });
    const back = await visit(context, "oli");
    assert.equal(await open(back), "unauthenticated");
    assert.equal(await open(back, { user: "user:oli", readOnly: true }), "ok");
    assert.deepEqual(await textsOf(back), ["secret order"]);
    const exported = await back.evaluate(async () => (await window.endpoint.export("agent:shop")).text());
    assert.match(exported, /secret order/);
    assert.deepEqual(await findInOrigin(back, ["secret"]), []);
    await back.evaluate(() => (window.view = window.conversation(window.endpoint, "agent:shop")).load().then(String));
    assert.equal(await back.evaluate(() => window.view.get().rows.length), 1);
    await page.evaluate(() => window.signOut({ ...window.options, user: "user:oli" }));
    assert.equal(await back.evaluate(async () => (await window.endpoint.closed).code), "unauthenticated");
    assert.equal(await back.evaluate(() => window.view.get().rows.length), 0);
  });

  test("a sealed store opens after a rotation, a reshard, a restore and a redeploy", async () => {
    const { context, page: first, address } = await signIn("pam");
    const { url } = suite.deployment;
    const backup = path.join(folder.path, "backup");
    await shop.close();
    let page = first;
    for (const change of [
      () => postCommand(url, "rotate-key", { now: true }),
      () => operate(url, "reshard", "2"),
      async () => {
        await suite.deployment.stop();
        suite.deployment = await Deployment.start({ ...settings, port: Number(new URL(url).port) });
      },
      async () => {
        await operate(url, "backup", backup);
        await operate(url, "restore", backup, "--replace-registry");
      },
    ]) {
      assert.equal(await signOut(page), "ok");
      assert.equal((await storeRows(page)).filter(isMarker).length, 1);
      await change();
      page = await assertOpens(context, "pam", address);
    }
  });
});
