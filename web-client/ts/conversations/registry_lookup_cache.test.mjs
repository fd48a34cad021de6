// Tests the cache that keeps a slow Registry from delaying a view.

import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTask } from "node:timers/promises";
import { LookupCache } from "./registry_lookup_cache.ts";
import { Clock } from "../time/clock.ts";
import { Log } from "../rules/log/log.ts";

const endpointWith = (connection) => ({ log: new Log({}), clock: new Clock(), state: { connection } });

test("get() returns undefined for a slow or failed lookup, and signals when to call it again", async (context) => {
  context.mock.timers.enable({ apis: ["setTimeout"] });
  const changed = [];
  const answers = new LookupCache(endpointWith({ state: "online" }), (key) => changed.push(key));
  const slow = Promise.withResolvers();
  const waiting = answers.get("slow", () => slow.promise);
  context.mock.timers.tick(3_000);
  assert.equal(await waiting, undefined);
  slow.resolve("late");
  await nextTask();
  assert.deepEqual([await answers.get("slow", assert.fail), changed], ["late", ["slow"]]);

  assert.equal(await answers.get("failing", () => Promise.reject(new Error("offline"))), undefined);
  assert.equal(await answers.get("failing", assert.fail), undefined);
  context.mock.timers.tick(10_000);
  assert.deepEqual([await answers.get("failing", async () => "again"), changed], ["again", ["slow", "failing"]]);
});

test("a lookup that fails while offline is not retried until resume() is called", async (context) => {
  context.mock.timers.enable({ apis: ["setTimeout"] });
  const changed = [];
  const answers = new LookupCache(endpointWith({ state: "offline" }), (key) => changed.push(key));
  await answers.get("failing", () => Promise.reject(new Error("offline")));
  context.mock.timers.tick(60_000);
  assert.deepEqual([await answers.get("failing", assert.fail), changed], [undefined, []]);
  answers.resume();
  assert.deepEqual([await answers.get("failing", async () => "again"), changed], ["again", ["failing"]]);
});
