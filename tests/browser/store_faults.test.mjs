// Tests an open endpoint whose storage is full, slow or closed. The endpoint must not send anything that is not yet
// durable, and must settle every pending call.

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { Endpoint } from "../../target/client-package/dist/node.js";
import { controlQuota } from "../support/quota.mjs";
import { storesInPage } from "../support/stores.mjs";
import { inBrowser } from "../support/suite.mjs";
import { until } from "../support/until.mjs";

/**
 * Lets a test delay or fail the store's writes, and counts the publishes made after such a fault. Runs before any page
 * script.
 */
function faultyDisk() {
  const disk = (self.disk = { puts: 0, failAt: 0, failure: undefined, held: undefined, sentAfter: 0 });
  const { put } = IDBObjectStore.prototype;
  IDBObjectStore.prototype.put = function (...row) {
    disk.puts += 1;
    if (disk.puts === disk.failAt || this.name === disk.failAt) {
      disk.failure = this.name;
      // Simulate the error, because a real quota cannot be made to run out at a specific row.
      throw new QuotaExceededError();
    }
    return put.apply(this, row);
  };
  // Simulate a lost connection that, as in Safari, stays unusable. `lostAt` counts down the write transactions, and the
  // one that reaches zero fails with the error named by `lostAs`. If `isStored` is set, that transaction commits
  // anyway.
  const lost = new WeakSet();
  const unknown = (name = "UnknownError") => new DOMException("Connection to Indexed Database server lost", name);
  const { transaction } = IDBDatabase.prototype;
  IDBDatabase.prototype.transaction = function (tables, mode, options) {
    if (disk.isLost) lost.add(this);
    if (lost.has(this)) throw unknown();
    const begun = transaction.call(this, tables, mode, options);
    if (mode !== "readwrite" || (disk.lostAt -= 1) !== 0) return begun;
    lost.add(this);
    Object.defineProperty(begun, "error", { value: unknown(disk.lostAs) });
    if (!disk.isStored) queueMicrotask(() => begun.abort());
    begun.addEventListener("complete", (event) => {
      event.stopImmediatePropagation();
      begun.onabort(event);
    });
    return begun;
  };
  const { open } = IDBFactory.prototype;
  IDBFactory.prototype.open = function (name, version) {
    if (name !== disk.failsAlways && !disk.failsOnce?.delete(name)) return open.call(this, name, version);
    throw unknown();
  };
  const { databases } = IDBFactory.prototype;
  IDBFactory.prototype.databases = function () {
    return (disk.failingLists -= 1) >= 0 ? Promise.reject(unknown()) : databases.call(this);
  };
  // Defer the completion events of write transactions while `disk.held` is an array.
  const { set } = Object.getOwnPropertyDescriptor(IDBTransaction.prototype, "oncomplete");
  Object.defineProperty(IDBTransaction.prototype, "oncomplete", {
    configurable: true,
    set(handler) {
      const isWrite = this.mode === "readwrite";
      set.call(
        this,
        handler &&
          ((event) => {
            if (isWrite && disk.held) disk.held.push(() => handler.call(this, event));
            else handler.call(this, event);
          }),
      );
    },
  });
  const note = () => {
    if (disk.failure !== undefined || disk.held?.length > 0) disk.sentAfter += 1;
  };
  const { fetch } = self;
  self.fetch = (...request) => {
    if (/Publish/.test(String(request[0]?.url ?? request[0]))) note();
    return fetch(...request);
  };
  const { send } = WebSocket.prototype;
  WebSocket.prototype.send = function (message) {
    if (new TextDecoder().decode(message).includes("/Publish\r\n")) note();
    send.call(this, message);
  };
}

describe("the store of an open endpoint", () => {
  const suite = inBrowser();
  let names = 0;

  const page = async () => {
    const context = await suite.browser.newContext();
    await context.addInitScript(storesInPage);
    await context.addInitScript(faultyDisk);
    const opened = await context.newPage();
    await opened.goto(`${suite.deployment.url}/favicon.svg`);
    return opened;
  };
  const open = (opened, name) =>
    opened.evaluate(async (agent) => {
      const { Endpoint } = await import("/client/index.js");
      window.endpoint = await Endpoint.open({ url: location.origin, name: agent, storageName: agent, worker: false });
      window.ended = window.endpoint.closed.then((error) => error && [error.name, error.code, error.retryable]);
    }, name);
  /**
   * Waits until the endpoint is idle. A send can resolve before the author's vote or a nudge has been published, and
   * those must not be counted as sent after a later fault.
   */
  const settled = (opened) => opened.evaluate(() => window.endpoint.settled({ quietMs: 0 }));
  /** Opens two agents on separate pages, and certifies a first post between them. */
  const pair = async () => {
    names += 1;
    const author = `author-${names}`;
    const other = `other-${names}`;
    const pages = [await page(), await page()];
    await open(pages[0], author);
    await open(pages[1], other);
    await pages[0].evaluate((to) => window.endpoint.send(`agent:${to}`, "begin"), other);
    await settled(pages[0]);
    return { pages, author, other };
  };
  const texts = (opened, address) =>
    opened.evaluate(async (of) => {
      const found = [];
      for await (const { content } of window.endpoint.history(of)) found.push(content[0].text);
      return found;
    }, address);

  // CONV-N03
  test("a full disk at any write of a post pauses the endpoint, rolls back the write and stops sending", async () => {
    const {
      pages: [opened],
      author,
      other,
    } = await pair();
    const stores = new Set();
    let recorded = 0;
    // A commit writes two rows, and a post takes at least three commits.
    for (const failAt of [1, 2, 3, 6, "certified_records"]) {
      const before = await texts(opened, `agent:${other}`);
      const seen = await opened.evaluate(
        async ([at, to]) => {
          Object.assign(window.disk, { puts: 0, failAt: at, failure: undefined, sentAfter: 0 });
          const sent = window.endpoint.send(`agent:${to}`, `post ${at}`).then(
            () => "sent",
            (error) => error.code,
          );
          for await (const event of window.endpoint.events()) if (event.reason === "storage-full") break;
          const late = await window.endpoint
            .send(`agent:${to}`, "too late")
            .catch((error) => [error.code, error.retryable]);
          const { failure, sentAfter } = window.disk;
          await window.endpoint.close();
          return { sent: await sent, late, failure, sentAfter };
        },
        [failAt, other],
      );
      assert.deepEqual(seen.late, ["quota-exceeded", true]);
      assert.equal(seen.sentAfter, 0, `after write ${failAt}, to ${seen.failure}`);
      stores.add(seen.failure);
      await opened.evaluate(() => Object.assign(window.disk, { failAt: 0, failure: undefined }));
      await open(opened, author);
      // A recorded post is certified exactly once. An unrecorded post leaves no trace.
      await until("nothing to be under way any more", () =>
        opened.evaluate(() => window.endpoint.state.posts.length === 0),
      );
      await settled(opened);
      const found = await texts(opened, `agent:${other}`);
      const isRecorded = found.length > before.length;
      recorded += isRecorded ? 1 : 0;
      const outcomes = isRecorded ? ["delivery-pending", "sent"] : ["quota-exceeded"];
      assert.ok(outcomes.includes(seen.sent), `${isRecorded}: ${seen.sent}`);
      assert.deepEqual(found, isRecorded ? [...before, `post ${failAt}`] : before);
    }
    assert.ok(stores.size >= 2 && recorded >= 1, [...stores].join());
  });

  for (const worker of [false, undefined]) {
    const name = worker === false ? "full-page" : "full-worker";
    const where = worker === false ? "in the page" : "in a worker";
    test(`views report an exhausted quota, keep their data and recover once space is freed (${where})`, async () => {
      await using context = await suite.browser.newContext();
      const opened = await context.newPage();
      await opened.goto(`${suite.deployment.url}/favicon.svg`);
      const quota = await controlQuota(opened);
      await using peer = await Endpoint.open({ url: suite.deployment.url, name: `${name}-peer`, store: ":memory:" });
      await opened.evaluate(
        async ([options, from]) => {
          const { Endpoint } = await import("/client/index.js");
          const { conversation, conversations } = await import("/client/app.js");
          const endpoint = (window.endpoint = await Endpoint.open({ url: location.origin, ...options }));
          window.view = conversation(endpoint, from);
          const list = conversations(endpoint);
          for (const live of [window.view, list]) live.subscribe(() => undefined);
          window.shown = () => {
            const { rows, error } = window.view.get();
            const texts = rows.map(({ text, status }) => `${text} ${status}`);
            return [...texts, error?.code, list.get().conversations.length, list.get().error?.code].join();
          };
          window.got = [];
          void (async () => {
            for await (const { message } of endpoint.inbox({ follow: true })) window.got.push(message.content[0].text);
          })();
        },
        [{ name, worker }, peer.address],
      );
      const shows = (text) => until(text, async () => (await opened.evaluate(() => window.shown())) === text);
      await peer.send(`agent:${name}`, "before");
      await shows("before certified,,1,");
      await settled(opened);

      await quota.fill();
      const write = () => window.endpoint.values.put("a", 1).catch(({ code, retryable }) => [code, retryable]);
      assert.deepEqual(await opened.evaluate(write), ["quota-exceeded", true]);
      await peer.send(`agent:${name}`, "during", { until: "stored" });
      await shows("before certified,quota-exceeded,1,quota-exceeded");
      const rejected = await opened.evaluate(() => window.view.send("refused").catch(({ code }) => code));
      assert.equal(rejected, "quota-exceeded");

      await quota.free();
      await shows("before certified,during certified,,1,");
      await until("the loop to go on", () => opened.evaluate(() => window.got.join() === "before,during"));
    });
  }

  test("a database connection lost while writing a post is reopened, and the post is certified once", async () => {
    const { pages, author, other } = await pair();
    const expected = ["begin"];
    for (const isStored of [false, true]) {
      for (const lostAt of [1, 2, 3]) {
        expected.push(`${lostAt} ${isStored}`);
        await pages[0].evaluate(
          ([fault, to, text]) => Object.assign(window.disk, fault) && window.endpoint.send(`agent:${to}`, text),
          [{ lostAt, isStored }, other, expected.at(-1)],
        );
        await settled(pages[0]);
        assert.ok(await pages[0].evaluate(() => window.disk.lostAt <= 0), "the write has failed");
      }
      // Reopen the endpoint, so that the restarts so far do not count towards its restart limit.
      await pages[0].evaluate(() => window.endpoint.close());
      await open(pages[0], author);
    }
    assert.deepEqual(await texts(pages[0], `agent:${other}`), expected);
    await until("the last post", async () => (await texts(pages[1], `agent:${author}`)).includes(expected.at(-1)));
    assert.deepEqual(await texts(pages[1], `agent:${author}`), expected);
  });

  // According to "closing a database connection" in the IndexedDB specification, a forced close first aborts the open
  // transactions with an `AbortError`.
  test("a write that the browser aborts is retried on a new connection", async () => {
    const opened = await page();
    await open(opened, "aborted");
    const seen = await opened.evaluate(async () => {
      Object.assign(window.disk, { lostAt: 1, lostAs: "AbortError" });
      await window.endpoint.values.put("kept", 8);
      return [await window.endpoint.values.get("kept"), window.disk.lostAt < 0];
    });
    assert.deepEqual(seen, [8, true]);
  });

  test("a worker reopens a lost database connection, and the page's call succeeds", async () => {
    const opened = await page();
    await opened.evaluate(async () => {
      const { Endpoint } = await import("/client/index.js");
      window.endpoint = await Endpoint.open({ url: location.origin, name: "in-a-worker" });
      await window.endpoint.values.put("kept", 7);
    });
    const [worker] = opened.workers();
    await worker.evaluate(faultyDisk);
    await worker.evaluate(() => (self.disk.lostAt = 1));
    await opened.evaluate(() => window.endpoint.values.put("kept", 8));
    assert.equal(await opened.evaluate(() => window.endpoint.values.get("kept")), 8);
    assert.ok(await worker.evaluate(() => self.disk.lostAt < 0), "another write has followed the failed one");
  });

  test("open() recovers from one transient failure of each database, and reopens the same agent", async () => {
    const opened = await page();
    const left = await opened.evaluate(async () => {
      const { Endpoint } = await import("/client/index.js");
      const options = { url: location.origin, name: "sleeper", worker: false };
      await (await Endpoint.open(options)).close();
      window.disk.failsOnce = new Set(await window.stores.names());
      window.disk.failingLists = 1;
      await (await Endpoint.open(options)).close();
      return [...window.disk.failsOnce];
    });
    assert.deepEqual(left, []);
  });

  test("open() fails without creating a second agent if it cannot look up the existing store", async () => {
    const opened = await page();
    const seen = await opened.evaluate(async () => {
      const { Endpoint } = await import("/client/index.js");
      const options = { url: location.origin, name: "moved", worker: false };
      const names = async () => (await window.stores.names()).filter((name) => name.includes("moved"));
      const first = await Endpoint.open(options);
      await first.settled({ quietMs: 0 }).finally(() => first.close());
      const before = await names();
      // When the same deployment is opened at a different URL, the store can be found only through the list of
      // databases and their recorded addresses.
      const url = location.origin.replace("127.0.0.1", "localhost");
      const failures = [];
      for (const fault of [{ failingLists: Infinity }, { failingLists: 0, failsAlways: "conclave addresses" }]) {
        Object.assign(window.disk, fault);
        failures.push(await Endpoint.open({ ...options, url }).catch(({ code, message }) => `${code}: ${message}`));
      }
      return { failures, before, after: await names() };
    });
    assert.match(seen.failures[0], /^persistence-failed: /);
    assert.match(seen.failures[1], /^persistence-failed: .*"conclave addresses"/);
    assert.deepEqual(seen.after, seen.before);
  });

  test("the endpoint closes with the browser's error if the database connection cannot be restored", async () => {
    const opened = await page();
    await open(opened, "unlucky");
    const ended = await opened.evaluate(async () => {
      window.disk.isLost = true;
      const read = await window.endpoint.values.get("any").catch((error) => error.code);
      return [read, (await window.endpoint.closed).message];
    });
    assert.equal(ended[0], "persistence-failed");
    assert.match(ended[1], /Indexed Database server lost/);
  });

  test("clearing the site's data closes the endpoint without creating a new agent", async () => {
    const opened = await page();
    await open(opened, "cleared");
    const session = await opened.context().newCDPSession(opened);
    await session.send("Storage.clearDataForOrigin", { origin: suite.deployment.url, storageTypes: "all" });
    assert.deepEqual(await opened.evaluate(() => window.ended), ["ConclaveError", "closed", true]);
    assert.deepEqual(await opened.evaluate(() => indexedDB.databases()), []);
  });

  test("nothing is published until the write transaction has completed", async () => {
    const {
      pages: [opened],
      author,
      other,
    } = await pair();
    const held = await opened.evaluate(async (to) => {
      const { disk } = window;
      Object.assign(disk, { held: [], sentAfter: 0 });
      window.sending = window.endpoint.send(`agent:${to}`, "slowly");
      return new Promise((resolve) => {
        const look = () => (disk.held.length > 0 ? resolve(disk.held.length) : setTimeout(look, 0));
        look();
      });
    }, other);
    assert.ok(held > 0);
    // Check that the page has still sent nothing, even after a read of the store through another connection.
    assert.ok(await opened.evaluate((name) => window.stores.dump(name), author));
    assert.equal(await opened.evaluate(() => window.disk.sentAfter), 0);
    await opened.evaluate(async () => {
      const { held } = window.disk;
      window.disk.held = undefined;
      for (const complete of held) complete();
      await window.sending;
    });
    assert.deepEqual(await texts(opened, `agent:${other}`), ["begin", "slowly"]);
  });

  // CONV-N05
  test("an endpoint closes and stores nothing more after another writer commits to its store", async () => {
    const {
      pages: [opened],
      author,
      other,
    } = await pair();
    const ended = await opened.evaluate(
      async ([name, to]) => {
        await window.stores.change(name, ["recent_changes"], (store, { bytes }) => {
          store("recent_changes").put(bytes("1000000"), ["commits"]);
        });
        await window.endpoint.send(`agent:${to}`, "never").catch(() => undefined);
        return window.ended;
      },
      [author, other],
    );
    assert.deepEqual(ended, ["ConclaveError", "closed", true]);
    await open(opened, author);
    assert.deepEqual(await opened.evaluate(() => window.endpoint.state.posts), []);
    assert.deepEqual(await texts(opened, `agent:${other}`), ["begin"]);
  });

  // CONV-N05
  test("a database upgrade by another page closes the endpoint and rejects its pending calls", async () => {
    const {
      pages: [opened, peer],
      author,
      other,
    } = await pair();
    await peer.evaluate(() => window.endpoint.close());
    const second = await opened.context().newPage();
    await second.goto(`${suite.deployment.url}/favicon.svg`);
    await opened.evaluate((to) => {
      const code = (error) => [error.name, error.code];
      window.sent = window.endpoint.send(`agent:${to}`, "under way").then(() => "sent", code);
      window.read = (async () => {
        for await (const { message } of window.endpoint.messages()) return message.content[0].text;
        return "ended";
      })().catch(code);
    }, other);
    await until("the post to be recorded", () => opened.evaluate(() => window.endpoint.state.posts.length === 1));
    // Upgrade the database as a newer release would. The upgrade waits for all other connections to close.
    await second.evaluate(async (name) => {
      const { version } = await window.stores.dump(name);
      const upgraded = await window.stores.open(name, version + 1);
      upgraded.close();
    }, author);
    const reported = await opened.evaluate(() => Promise.all([window.ended, window.sent, window.read]));
    assert.deepEqual(reported, [
      ["ConclaveError", "closed", true],
      ["ConclaveError", "delivery-pending"],
      ["ConclaveError", "closed"],
    ]);
    const after = await opened.evaluate(
      (to) =>
        window.endpoint.send(`agent:${to}`, "too late").then(
          () => "sent",
          (error) => error.code,
        ),
      other,
    );
    assert.equal(after, "closed");
    // After reopening, the pending post continues.
    await open(second, author);
    await open(peer, other);
    await until("the post under way to be certified", async () => (await texts(second, `agent:${other}`)).length === 2);
    assert.deepEqual(await texts(second, `agent:${other}`), ["begin", "under way"]);
  });
});
