// Tests the Worker's end of a message stream against a fake object.

import assert from "node:assert/strict";
import { test } from "node:test";
import { PendingConnection } from "../../edge/js/outgoing_connections.js";

const LONG_MS = 3_600_000;

/** A fake object that accepts a message stream when the test calls `open`. */
class Opened extends EventTarget {
  closedWith = [];
  #answer = Promise.withResolvers();

  getByName() {
    return { fetch: () => this.#answer.promise };
  }

  /** Accepts the stream and lets the waiting code run. */
  async open() {
    this.#answer.resolve({ status: 101, webSocket: this });
    await new Promise(setImmediate);
  }

  accept() {}

  close(code) {
    this.closedWith.push(code);
  }
}

test("a stream that opens after it was given up is closed", async () => {
  const object = new Opened();
  const connecting = new PendingConnection(object, "shard-0", LONG_MS);
  connecting.giveUp();
  await object.open();
  assert.deepEqual(object.closedWith, [1000]);
});

test("a stream that opened and was not taken is closed", async () => {
  const object = new Opened();
  const connecting = new PendingConnection(object, "shard-0", LONG_MS);
  await object.open();
  connecting.giveUp();
  assert.deepEqual(object.closedWith, [1000]);
});

test("a stream that opens after its deadline is closed once nobody waits for it", async () => {
  const object = new Opened();
  const connecting = new PendingConnection(object, "shard-0", 1);
  assert.equal(await connecting.opened, undefined);
  connecting.giveUp();
  await object.open();
  assert.deepEqual(object.closedWith, [1000]);
});

test("a stream that is taken stays open", async () => {
  const object = new Opened();
  const connecting = new PendingConnection(object, "shard-0", LONG_MS);
  await object.open();
  await (await connecting.opened).take();
  assert.deepEqual(object.closedWith, []);
});
