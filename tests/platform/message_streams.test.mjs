// Tests the Worker's end of a message stream against a fake Durable Object.

import assert from "node:assert/strict";
import { test } from "node:test";
import { PendingConnection } from "../../edge/js/outgoing_connections.js";

const LONG_MS = 3_600_000;

/** A fake Durable Object that accepts a message stream when the test calls `open`. */
class Opened extends EventTarget {
  closedWith = [];
  #answer = Promise.withResolvers();

  getByName() {
    return { fetch: () => this.#answer.promise };
  }

  /** Accepts the stream, then yields to the event loop so that the code awaiting it can run. */
  async open() {
    this.#answer.resolve({ status: 101, webSocket: this });
    await new Promise(setImmediate);
  }

  accept() {}

  close(code) {
    this.closedWith.push(code);
  }
}

test("PendingConnection closes a stream that opens after giveUp()", async () => {
  const object = new Opened();
  const connecting = new PendingConnection(object, "shard-0", LONG_MS);
  connecting.giveUp();
  await object.open();
  assert.deepEqual(object.closedWith, [1000]);
});

test("giveUp() closes a stream that has opened but has not been taken", async () => {
  const object = new Opened();
  const connecting = new PendingConnection(object, "shard-0", LONG_MS);
  await object.open();
  connecting.giveUp();
  assert.deepEqual(object.closedWith, [1000]);
});

test("PendingConnection closes a stream that opens after the deadline and giveUp()", async () => {
  const object = new Opened();
  const connecting = new PendingConnection(object, "shard-0", 1);
  assert.equal(await connecting.opened, undefined);
  connecting.giveUp();
  await object.open();
  assert.deepEqual(object.closedWith, [1000]);
});

test("a stream stays open after take()", async () => {
  const object = new Opened();
  const connecting = new PendingConnection(object, "shard-0", LONG_MS);
  await object.open();
  await (await connecting.opened).take();
  assert.deepEqual(object.closedWith, []);
});
