// Tests how calls to an app's `onMessage` and `onTimer` share the object's `concurrency` limit.

import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as settle } from "node:timers/promises";
import { HandlerSlots } from "./handler_concurrency_slots.ts";

/** Runs handlers that finish only when the test tells them to, and logs what happens. */
class Driver {
  log = [];
  closing = new AbortController();
  #handlers = new Map();

  constructor(concurrency) {
    this.slots = new HandlerSlots(concurrency);
  }

  call(name, sender) {
    const handler = Promise.withResolvers();
    this.#handlers.set(name, handler);
    const start = () => (this.log.push(name), handler.promise);
    this.slots.run(this.closing.signal, start, sender).catch((error) => this.log.push(`${name}: ${error}`));
  }

  end(name, error) {
    this.#handlers.get(name)[error ? "reject" : "resolve"](error);
    return settle();
  }
}

test("timers and messages share the concurrency limit, and a queued call gets the next free slot", async () => {
  const driver = new Driver(2);
  driver.call("ann", "user:ann");
  driver.call("timer");
  driver.call("ben", "user:ben");
  await settle();
  assert.deepEqual(driver.log, ["ann", "timer"]);
  await driver.end("timer");
  assert.deepEqual(driver.log, ["ann", "timer", "ben"]);
});

test("drain() waits for all running handlers and starts no new ones, even if a slot is free", async () => {
  const driver = new Driver(3);
  for (const name of ["ann", "ben"]) driver.call(name);
  void driver.slots.drain().then(() => driver.log.push("drained"));
  driver.call("cem");
  await driver.end("ann", "failed");
  assert.deepEqual(driver.log, ["ann", "ben", "ann: failed"]);
  await driver.end("ben");
  driver.closing.abort("closed");
  await settle();
  assert.deepEqual(driver.log.slice(3), ["drained", "cem: closed"]);
});

test("waitForSender() waits for that sender's running or queued call, but not for other calls", async () => {
  const driver = new Driver(2);
  driver.call("timer");
  driver.call("ben", "user:ben");
  driver.call("ann", "user:ann");
  void driver.slots.waitForSender("user:ann").then(() => driver.log.push("erased"));
  await driver.end("timer");
  assert.deepEqual(driver.log, ["timer", "ben", "ann"]);
  await driver.end("ann");
  assert.equal(driver.log.at(-1), "erased");
});
