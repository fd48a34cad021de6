// Tests the background job that keeps an object from filling up, using in-memory storage.

import assert from "node:assert/strict";
import { test } from "node:test";
import { AgentSuccessionStore } from "./agent_succession_store.ts";
import { StorageCleanup } from "./storage_cleanup.ts";
import { MemoryObjectStorage } from "../../../tests/support/year/object_storage.mjs";

const DAY_MS = 86_400_000;

test("a successor agent does not report `quota-exceeded` while its predecessor's store is retained", async () => {
  const storage = new MemoryObjectStorage();
  const reports = [];
  const lineage = new AgentSuccessionStore(storage);
  storage.sql.databaseSize = 7.5e9;
  const reportsOnDay = async (day, name, previousNames) => {
    const now = () => day * DAY_MS;
    lineage.recordOpened(lineage.selectAgentStore(name, previousNames), now());
    await new StorageCleanup(storage, { now }, ({ code }) => reports.push(code)).runSlice();
    return reports.splice(0);
  };
  assert.deepEqual(await reportsOnDay(1, "shop", []), ["quota-exceeded"]);
  assert.deepEqual(await reportsOnDay(2, "shop-2", ["shop"]), []);
  assert.deepEqual(await reportsOnDay(32, "shop-2", ["shop"]), ["quota-exceeded"]);
});
