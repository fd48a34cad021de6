// Uses a fake WebSocket to test how the Worker sends to a client that has stopped reading.

import assert from "node:assert/strict";
import { test } from "node:test";
import { streamSocket } from "../../edge/js/http.js";

/** A fake WebSocket whose peer never reads. */
class UnreadSocket extends EventTarget {
  bufferedAmount = 0;
  sent = [];
  closed = Promise.withResolvers();

  accept() {}

  send(message) {
    this.sent.push(message.length);
    this.bufferedAmount += message.length;
  }

  close(code) {
    this.closed.resolve(code);
  }
}

/** A stream source that fails while the client still has a large frame left to read. */
class FailingSource {
  #lengths = [2 << 20, 10];
  #looks = 0;

  async next() {
    const length = this.#lengths.shift();
    return length && new Uint8Array(length);
  }

  isDrained() {
    this.#looks += 1;
    return this.#looks > 3;
  }

  status() {
    return 8;
  }

  cancel() {}
}

// API-281
test("a failed stream sends its status and closes the WebSocket even if the client is not reading", async () => {
  const ours = new UnreadSocket();
  const runtime = { Response: globalThis.Response, WebSocketPair: globalThis.WebSocketPair };
  globalThis.WebSocketPair = class {
    0 = {};
    1 = ours;
  };
  globalThis.Response = class {};
  try {
    streamSocket([], new FailingSource(), {});
    assert.equal(await ours.closed.promise, 4008);
    assert.deepEqual(ours.sent, [2 << 20, 10], "one frame, and the status");
  } finally {
    Object.assign(globalThis, runtime);
  }
});
