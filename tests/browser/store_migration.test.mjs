// Tests migrations, their backups and `Endpoint.rollBackMigration` in a real browser, using a simulated next release.

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { loadNextRelease } from "../support/next_release.mjs";
import {
  STORE,
  STORE_AND_KEY,
  browserStore,
  close,
  databases,
  dump,
  inspect,
  open,
  storePage,
  texts,
  withStore,
} from "../support/store_page.mjs";
import { LAYOUT, withManyCursors, withoutTombstones } from "../support/stores.mjs";
import { inBrowser } from "../support/suite.mjs";
import { until } from "../support/until.mjs";

const rollBack = (opened) =>
  opened.evaluate(async (storageName) => {
    const { Endpoint } = await import("/client/index.js");
    return Endpoint.rollBackMigration({ storageName }).then(
      () => "restored",
      (error) => error.code,
    );
  }, STORE);

describe("store migration in a browser", () => {
  const suite = inBrowser();

  /** Opens a page that runs the simulated next release, with a store that contains `content`. */
  const inNextRelease = async (content, prepare) => {
    const opened = await withStore(suite, content, prepare);
    await loadNextRelease(opened);
    return opened;
  };

  /**
   * Starts opening the store, then closes the page during the transaction that writes the schema row for the `nth`
   * time. Returns a new page in the same profile.
   */
  async function closeInTransaction(opened, nth) {
    await opened.evaluate(
      ([name, left]) => {
        const { put } = IDBObjectStore.prototype;
        IDBObjectStore.prototype.put = function (...row) {
          // Keep issuing requests, because a transaction cannot commit while a request is pending.
          const hold = () => (this.count().onsuccess = hold);
          if (this.name === "schema_meta" && this.transaction.db.name === name && --left === 0) window.held = hold();
          return put.apply(this, row);
        };
      },
      [STORE, nth],
    );
    const opening = open(opened).catch(() => undefined);
    await until("the transaction to begin", () => opened.evaluate(() => window.held !== undefined));
    await opened.close();
    await opening;
    return storePage(suite, { context: opened.context() });
  }

  // CONV-G14
  test("a migration that adds a table succeeds after being interrupted by a page close", async () => {
    const before = withoutTombstones(browserStore());
    const opened = await closeInTransaction(await inNextRelease(before), 1);
    await loadNextRelease(opened);
    assert.deepEqual(await dump(opened), before);
    assert.equal(await inspect(opened), "migrate");
    assert.equal((await open(opened)).code, undefined);
    assert.deepEqual(await texts(opened), ["one", "two", "three", "four"]);
    await close(opened);
    assert.deepEqual((await dump(opened)).stores.tombstones, []);
    assert.equal(await inspect(opened), "reopen");
  });

  // CONV-G14
  test("a row rewrite interrupted by a page close resumes on the next open", async () => {
    const before = withManyCursors(browserStore());
    const opened = await closeInTransaction(await inNextRelease(before), 3);
    const cursors = async () => (await dump(opened)).stores.transport_cursors.length;
    assert.equal(await cursors(), before.stores.transport_cursors.length - 64);
    await loadNextRelease(opened);
    assert.equal((await open(opened)).code, undefined);
    await close(opened);
    assert.equal(await cursors(), 0);
  });

  // CONV-G14, CONV-G02
  test("a store with the previous layout is backed up, migrated and verified, and cannot be rolled back", async () => {
    const before = browserStore();
    const opened = await inNextRelease(before);
    assert.equal(await inspect(opened), "migrate");
    assert.deepEqual(await dump(opened), before);
    assert.deepEqual(await databases(opened), STORE_AND_KEY);

    assert.deepEqual((await open(opened)).code, undefined);
    const phases = await opened.evaluate(() => window.phases);
    assert.deepEqual(
      [...new Set(phases.map(({ phase }) => phase))],
      ["waiting-for-store", "migrating", "verifying", "connecting"],
    );
    assert.deepEqual(await texts(opened), ["one", "two", "three", "four"]);
    const unfinished = await opened.evaluate(() => window.endpoint.state.posts.map(({ content }) => content[0].text));
    assert.deepEqual(unfinished, ["unfinished"]);
    await close(opened);
    assert.notDeepEqual(before.stores.transport_cursors, []);
    assert.deepEqual((await dump(opened)).stores.transport_cursors, [], "the invented migration deletes them");
    assert.equal(await inspect(await storePage(suite, { context: opened.context() })), "newer-schema");
    assert.equal(await inspect(opened), "reopen");
    assert.equal((await open(opened)).code, undefined);
    await close(opened);

    assert.equal(await rollBack(opened), "not-found");
    const backup = await dump(opened, `${STORE} backup`);
    assert.deepEqual(Object.values(backup.stores).flat(), [[["backup"], `superseded by layout ${LAYOUT + 1}`]]);
    // Restore the old rows directly.
    await opened.evaluate(
      async ([name, rows]) => {
        await window.stores.change(name, Object.keys(rows.stores), (store, { stored }) => {
          for (const [of, content] of Object.entries(rows.stores)) {
            store(of).clear();
            for (const [key, value] of content) store(of).put(stored(of, value), key);
          }
        });
      },
      [STORE, before],
    );
    assert.equal(await inspect(opened), "agent-lost");
    const rejected = await open(opened);
    assert.equal(rejected.code, "agent-lost");
    assert.match(rejected.message, /new name/);
  });

  // CONV-G14
  test("a migration includes recent changes that were not yet applied to their tables", async () => {
    const before = browserStore();
    const lines = ["post_intents", "transport_cursors"].flatMap((table) =>
      before.stores[table].splice(0).map(([key, row]) => `${JSON.stringify([table, ...key])}\t${row}\n`),
    );
    before.stores.recent_changes[0] = [["changes"], lines.join("")];
    const opened = await inNextRelease(before);
    assert.equal((await open(opened)).code, undefined);
    await close(opened);
    const { stores } = await dump(opened);
    assert.deepEqual([stores.post_intents.length, stores.transport_cursors], [1, []]);
  });

  // CONV-G14
  test("rollBackMigration() restores every row of a migrated store that failed verification", async () => {
    const before = browserStore();
    before.stores.certified_records[3][1] = before.stores.certified_records[2][1];
    const opened = await inNextRelease(before);
    const { stores } = await dump(opened);
    const rejected = await open(opened);
    assert.equal(rejected.code, "migration-failed");
    assert.match(rejected.message, /Endpoint\.rollBackMigration/);
    assert.equal(rejected.cause.code, "corrupt");
    assert.match(rejected.cause.message, /certified_records/);
    assert.equal((await open(opened)).code, "migration-failed");
    assert.equal(await rollBack(opened), "restored");
    assert.deepEqual((await dump(opened)).stores, stores);
    assert.equal(await rollBack(opened), "not-found");
    assert.equal(await inspect(opened), "migrate");
  });

  // CONV-G14, CONV-G15
  test("an invalid outbound message fails the migration before the backup is created", async () => {
    const before = browserStore();
    for (const row of before.stores.outbound_messages) {
      row[1] = row[1].replace(/"wire_version":"[^"]*"/, '"wire_version":"2020.101.1"');
    }
    const opened = await inNextRelease(before);
    const rejected = await open(opened);
    assert.equal(rejected.code, "corrupt");
    assert.match(rejected.message, /outbound_messages/);
    assert.deepEqual(await dump(opened), before);
    assert.deepEqual(await databases(opened), STORE_AND_KEY);
  });

  // CONV-G14, CONV-N03
  test("a migration whose transaction fails leaves the store as it was", async () => {
    const before = browserStore();
    const opened = await inNextRelease(before, () => {
      const { put } = IDBObjectStore.prototype;
      IDBObjectStore.prototype.put = function (...row) {
        if (window.failing && this.transaction.mode === "versionchange") {
          throw window.failing === "QuotaExceededError"
            ? new QuotaExceededError()
            : new DOMException("", window.failing);
        }
        return put.apply(this, row);
      };
    });
    const fail = (name) =>
      opened.evaluate((exception) => {
        window.failing = exception;
      }, name);
    await fail("QuotaExceededError");
    const full = await open(opened);
    assert.deepEqual([full.code, full.retryable], ["quota-exceeded", true]);
    assert.deepEqual(await dump(opened), before);
    await fail("UnknownError");
    const broken = await open(opened);
    assert.equal(broken.code, "migration-failed");
    assert.match(broken.message, /Nothing was changed/);
    assert.deepEqual(await dump(opened), before);
    assert.equal(await rollBack(opened), "not-found");
    await fail(undefined);
    assert.equal((await open(opened)).code, undefined);
    await close(opened);
  });

  test("a migration blocked by another page times out with `store-locked`, and succeeds once unblocked", async () => {
    const before = browserStore();
    const opened = await inNextRelease(before);
    const holder = await storePage(suite, { context: opened.context() });
    await holder.evaluate(async (name) => {
      window.held = await window.stores.open(name);
    }, STORE);
    await opened.clock.install();
    const opening = open(opened);
    await until(
      "the copy to be made",
      async () => (await dump(holder, `${STORE} backup`))?.stores.backup?.length === 1,
    );
    await until("the wait to end", async () => {
      await opened.clock.runFor(1000);
      return Promise.race([opening, Promise.resolve(undefined)]);
    });
    const rejected = await opening;
    assert.deepEqual([rejected.code, rejected.retryable], ["store-locked", true]);
    await holder.evaluate(() => window.held.close());
    await opened.clock.resume();
    assert.deepEqual(await dump(holder), before);
    assert.equal((await open(opened)).code, undefined);
    await close(opened);
  });
});
