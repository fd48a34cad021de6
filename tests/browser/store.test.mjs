// Tests the store in a real browser: opening it, rejecting an unusable store without modifying it, and handling lost
// data.

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import {
  UNREACHABLE_URL,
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
import { inBrowser } from "../support/suite.mjs";

describe("the store in a browser", () => {
  const suite = inBrowser();

  test("the recorded store fixture opens without migration, with its history and pending post", async () => {
    const opened = await withStore(suite, browserStore());
    assert.equal(await inspect(opened), "reopen");
    assert.equal((await open(opened)).code, undefined);
    assert.deepEqual(await texts(opened), ["one", "two", "three", "four"]);
    const unfinished = await opened.evaluate(() => window.endpoint.state.posts.map(({ content }) => content[0].text));
    assert.deepEqual(unfinished, ["unfinished"]);
    await close(opened);
  });

  // CONV-G01, CONV-G02
  test("a newer, too old or foreign store is rejected with a distinct code and left unmodified", async () => {
    const none = await storePage(suite);
    assert.equal(await inspect(none), "create");
    assert.deepEqual(await databases(none), []);

    const meta = (row) => [[[1], JSON.stringify(row)]];
    const newer = browserStore();
    newer.stores.schema_meta = meta({ singleton: 1, version: 99, baseline: 9, more: true });
    newer.stores.a_table_of_the_future = [[["a"], "b"]];
    const older = browserStore();
    older.stores.schema_meta = meta({ singleton: 1, version: 4, baseline: 4, store_id: "an id", migrated_from: null });
    older.stores.pending_deliveries = [];
    delete older.stores.recent_changes;
    const foreign = { version: 3, stores: { shopping: [[[1], "milk"]] } };
    for (const [content, code] of [
      [newer, "newer-schema"],
      [older, "pre-reset"],
      [foreign, "incompatible"],
    ]) {
      const opened = await withStore(suite, content);
      assert.equal(await inspect(opened), code);
      assert.equal((await open(opened)).code, code);
      assert.deepEqual(await dump(opened), content);
      assert.deepEqual(await databases(opened), STORE_AND_KEY);
    }
  });

  // CONV-G11, CONV-G12
  test("a corrupt row fails both history reads and open(), and the error names the row", async () => {
    const opened = await withStore(suite, browserStore());
    assert.equal((await open(opened)).code, undefined);
    const key = await opened.evaluate((name) => window.stores.spoilVote(name, 1), STORE);
    await assert.rejects(texts(opened), /certified_records/);
    await close(opened);
    const rejected = await open(opened);
    assert.equal(rejected.code, "corrupt");
    assert.ok(rejected.message.includes(`${key} of certified_records`), rejected.message);
  });

  test("store verification reports progress after each time slice, and can be aborted", async () => {
    // Make every call to `Date.now` advance the clock by more than one verification time slice.
    const opened = await withStore(suite, browserStore(), () => {
      const { now } = Date;
      let late = 0;
      Date.now = () => now() + (late += 100);
    });
    const seen = await opened.evaluate(
      async ([url, storageName]) => {
        const { Endpoint } = await import("/client/index.js");
        const controller = new AbortController();
        const verified = [];
        const open = (abortAt) =>
          Endpoint.open({
            url,
            name: "alice",
            storageName,
            worker: false,
            confirmAddress: true,
            signal: controller.signal,
            onOpening: ({ phase, done, total }) => {
              if (phase !== "verifying") return;
              verified.push([done, total]);
              if (done === abortAt) controller.abort(new Error("enough"));
            },
          });
        return open(2).then(
          () => "opened",
          (error) => [error.message, verified],
        );
      },
      [UNREACHABLE_URL, STORE],
    );
    assert.deepEqual(seen, [
      "enough",
      [
        [0, 4],
        [1, 4],
        [2, 4],
      ],
    ]);
    assert.equal((await open(opened)).code, undefined);
    const done = await opened.evaluate(() =>
      window.phases.filter(({ phase }) => phase === "verifying").map((at) => at.done),
    );
    assert.deepEqual(done.slice(0, 5), [0, 1, 2, 3, 4]);
    await close(opened);
  });

  // CONV-N04
  test("a store that lost its history but not its key fails with `agent-lost` until deleteStore()", async () => {
    const losses = {
      "every table is emptied": (names) =>
        window.stores.change(names.store, names.tables, (store) => {
          for (const table of names.tables) store(table).clear();
        }),
      "the tables are another store's": (names) =>
        window.stores.change(names.store, ["schema_meta"], (store, { bytes }) => {
          const row = { singleton: 1, version: 9, baseline: 9, store_id: "another", migrated_from: null };
          store("schema_meta").put(bytes(JSON.stringify(row)), [1]);
        }),
      "all but the version is emptied": (names) =>
        window.stores.change(names.store, names.tables, (store) => {
          for (const table of names.tables) if (table !== "schema_meta") store(table).clear();
        }),
      "some tables are removed": async (names) => {
        const { version } = await window.stores.dump(names.store);
        const database = await window.stores.open(names.store, version + 1, (upgraded) => {
          for (const table of names.tables.slice(3, 7)) upgraded.deleteObjectStore(table);
        });
        database.close();
      },
    };
    for (const [what, lose] of Object.entries(losses)) {
      const opened = await withStore(suite, browserStore());
      assert.equal((await open(opened)).code, undefined);
      await close(opened);
      const tables = Object.keys(browserStore().stores).filter((table) => table !== "local");
      await opened.evaluate(lose, { store: STORE, tables });
      const lost = await dump(opened);
      const requests = [];
      opened.on("request", (request) => requests.push(request.url()));
      assert.equal(await inspect(opened), "agent-lost", what);
      const rejected = await open(opened, { url: suite.deployment.url });
      assert.equal(rejected.code, "agent-lost", what);
      assert.match(rejected.message, /new name/);
      assert.deepEqual(
        requests.filter((url) => !url.includes("/client/")),
        [],
        what,
      );
      assert.deepEqual(await dump(opened), lost);
      await opened.evaluate(
        async (storageName) => (await import("/client/index.js")).Endpoint.deleteStore({ storageName }),
        STORE,
      );
      assert.equal(await inspect(opened), "create", what);
      assert.deepEqual(await databases(opened), []);
    }
  });

  // CONV-N04
  test("after the browser evicts the store, the old name is rejected as taken but a new name works", async () => {
    const opened = await storePage(suite);
    assert.equal((await open(opened, { url: suite.deployment.url, name: "evicted" })).code, undefined);
    await close(opened);
    const session = await opened.context().newCDPSession(opened);
    await session.send("Storage.clearDataForOrigin", { origin: suite.deployment.url, storageTypes: "all" });
    assert.equal(await inspect(opened), "create");
    const rejected = await open(opened, { url: suite.deployment.url, name: "evicted" });
    assert.equal(rejected.code, "name-taken");
    assert.match(rejected.message, /choose another name/);
    await opened.evaluate(
      async (storageName) => (await import("/client/index.js")).Endpoint.deleteStore({ storageName }),
      STORE,
    );
    assert.equal((await open(opened, { url: suite.deployment.url, name: "begun-anew" })).code, undefined);
    await close(opened);
  });
});
