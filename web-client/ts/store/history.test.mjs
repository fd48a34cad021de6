// Tests reading a history page by page from a fake store.

import assert from "node:assert/strict";
import fs from "node:fs";
import { describe, test } from "node:test";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { exportHistory, exportRange, History, HistorySnapshotCache } from "./history.ts";
import { ConclaveError } from "../rules/errors.ts";

const EXPORT = new URL("../../../crates/conversation/tests/export/history.jsonl", import.meta.url);
const file = fs.readFileSync(EXPORT, "utf8");
const [descriptor, ...items] = file.trimEnd().split("\n");
/**
 * Returns the history position, as `[records, re-anchors]`, after the first `at` items of the exported test history.
 */
const place = (at) => {
  const before = items.slice(0, at).map((item) => JSON.parse(item).kind);
  return [
    before.filter((kind) => kind === "certified_record").length,
    before.filter((kind) => kind !== "certified_record").length,
  ];
};
const end = place(items.length);

/** Returns a fake client whose successive pages contain `sizes` items. */
const clientOf = (...sizes) => {
  let at = 0;
  return {
    call: async () => {
      const from = at;
      at += sizes.shift();
      const head = { end, head: null, from: place(from), next: place(at) };
      return [JSON.stringify(head), descriptor, ...items.slice(from, at)].join("\n");
    },
  };
};
const read = (client) => new History(client, new HistorySnapshotCache(), "agent:bob", {});

describe("history pagination", () => {
  test("an export contains the whole history regardless of page size", async () => {
    for (const sizes of [[items.length], [1, items.length - 1], items.map(() => 1)]) {
      assert.equal(await (await exportHistory(clientOf(...sizes), "agent:bob", undefined)).text(), file);
      assert.equal((await read(clientOf(...sizes))).entries.length, end[0]);
    }
  });

  test("a lazy History keeps deeply nested posts in less than twice the memory of their JSON", async () => {
    const count = 100;
    const content = [{ type: "data", value: Array(100).fill(JSON.parse(`${'{"":'.repeat(58)}0${"}".repeat(58)}`)) }];
    const record = JSON.parse(items[0]);
    record.actionCertifiedRecord.recordCore.action.postIntent.content = content;
    const head = JSON.stringify({ end: [count, 0], head: null, from: [0, 0], next: [count, 0] });
    const page = [head, descriptor, ...Array(count).fill(JSON.stringify(record))].join("\n");
    setFlagsFromString("--expose-gc");
    const heapBytes = () => {
      runInNewContext("gc()");
      return process.memoryUsage().heapUsed;
    };
    const before = heapBytes();
    const history = new History(
      { call: async () => page },
      new HistorySnapshotCache(),
      "agent:bob",
      {},
      { isLazy: true },
    );
    const entries = await Array.fromAsync(history);
    const bytes = heapBytes() - before;
    assert.ok(bytes < 2 * page.length, `${bytes} bytes for ${page.length} characters`);
    assert.deepEqual(entries[count - 1].content, content);
  });

  test("reading or exporting a history fails with `corrupt` if a page is empty before the end", async () => {
    for (const sizes of [[0], [1, 0]]) {
      for (const reading of [
        () => exportHistory(clientOf(...sizes), "agent:bob", undefined),
        () => read(clientOf(...sizes)),
      ]) {
        await assert.rejects(
          async () => await reading(),
          (error) => error instanceof ConclaveError && error.code === "corrupt",
        );
      }
    }
  });
});

describe("exporting a range", () => {
  /** Returns a fake client that answers each query from the test history, with at most `pageSize` items. */
  const storeOf = (pageSize) => ({
    call: async (_method, [_address, query]) => {
      const { start, limit } = JSON.parse(query);
      const isStart = (cursor) => (start.cursor ? `${cursor}` === `${start.cursor}` : cursor[0] === start.position);
      const first = [...items.keys()].find((at) => isStart(place(at))) ?? items.length;
      const page = items.slice(first, first + Math.min(limit, pageSize));
      const head = { end, head: null, from: place(first), next: place(first + page.length) };
      return [JSON.stringify(head), descriptor, ...page].join("\n");
    },
  });

  test("exportRange() includes re-anchors between its records, but none before or after them", async () => {
    const [first, second, reanchor, third] = items;
    const ranges = [
      [0, 0, [first]],
      [0, 1, [first, second]],
      [1, 2, [second, reanchor, third]],
      [2, 2, [third]],
    ];
    for (const pageSize of [1, 2, 25]) {
      for (const [from, to, expected] of ranges) {
        const { history } = await exportRange(storeOf(pageSize), "agent:bob", from, to);
        assert.equal(await history.text(), [descriptor, ...expected, ""].join("\n"), `${from} to ${to}`);
      }
    }
  });

  test("exportRange() fails with `not-found` if the range ends after the last post", async () => {
    for (const from of [0, 3])
      await assert.rejects(exportRange(storeOf(25), "agent:bob", from, 3), { code: "not-found" });
  });
});
