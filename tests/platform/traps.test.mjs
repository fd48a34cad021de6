// Tests how the Worker's JavaScript handles a call into WebAssembly that traps before returning, using a fake module
// and a fake runtime. `failure.test.mjs` cannot cover this case, because its failures occur in a Rust task after the
// call has returned.

import assert from "node:assert/strict";
import { registerHooks } from "node:module";
import { beforeEach, test } from "node:test";
import { streamResponse, streamSocket } from "../../edge/js/http.js";
import { guardExports } from "../../edge/js/wasm_instance.js";

/**
 * Fakes of the modules that come from the build or from workerd. Each entry point of the fake WebAssembly module calls
 * `env.enter`.
 */
const FAKE_MODULES = {
  "./index_bg.wasm": "export default {};",
  "./index.js": `
    export function initSync() {}
    export function __wbg_reset_state() {}
    export function logPanics() {}
    export const handleFetch = (request, env) => env.enter();
    export const handleSuspension = (env) => env.enter();
    export class ObjectHost {
      constructor(name, ctx, env) {
        this.call = this.onSocketMessage = this.onSocketClose = this.alarm = env.enter;
      }
    }`,
  "cloudflare:workers": `
    export class DurableObject {
      constructor(ctx, env) {
        Object.assign(this, { ctx, env });
      }
    }`,
};

const hooks = registerHooks({
  resolve(specifier, context, next) {
    const source = FAKE_MODULES[specifier];
    return next(source ? `data:text/javascript,${encodeURIComponent(source)}` : specifier, context);
  },
});
const { default: worker, ConclaveShard, setSuspended } = await import("../../edge/js/entry.js");
hooks.deregister();

const UNAVAILABLE_TRAILER = /grpc-status:14\r\n/;
const UNAVAILABLE_CLOSE_CODE = 4014;

const { trap } = guardExports({
  trap() {
    throw new WebAssembly.RuntimeError("unreachable");
  },
});

/**
 * wasm-bindgen starts an async function inside `new Promise`, so a trap at that point rejects the promise instead of
 * throwing.
 */
const TRAPS = { "is thrown synchronously": trap, "surfaces as a rejected promise": () => new Promise(trap) };

beforeEach((context) => context.mock.method(console, "error", () => {}));

/** Sends a gRPC-Web call to the Worker, and waits for any background work that it passes to `waitUntil`. */
async function call(enter) {
  const headers = { "content-type": "application/grpc-web+proto" };
  const request = new Request("https://backend.example/grpc.health.v1.Health/Check", { method: "POST", headers });
  const background = [];
  const response = await worker.fetch(request, { enter }, { waitUntil: (work) => background.push(work) });
  await Promise.all(background);
  return response;
}

/** Runs a stream on a fake WebSocket. Resolves with the close code. */
function closeCodeOf(source) {
  const closed = Promise.withResolvers();
  const ours = Object.assign(new EventTarget(), { accept() {}, send() {}, close: closed.resolve });
  const runtime = { Response: globalThis.Response, WebSocketPair: globalThis.WebSocketPair };
  globalThis.WebSocketPair = class {
    0 = {};
    1 = ours;
  };
  globalThis.Response = class {};
  try {
    streamSocket([], source, {});
  } finally {
    Object.assign(globalThis, runtime);
  }
  return closed.promise;
}

for (const [how, enter] of Object.entries(TRAPS)) {
  test(`a call fails with UNAVAILABLE if a trap ${how}, and the next call succeeds`, async () => {
    const response = await call(enter);
    assert.equal(response.status, 200);
    assert.equal(response.headers.get("grpc-status"), "14");
    const { serve } = guardExports({ serve: async () => new Response("served") });
    assert.equal(await (await call(serve)).text(), "served");
  });

  test(`setSuspended() rejects if a trap ${how}`, async () => {
    await assert.rejects(setSuspended({ enter }, {}, "ann", true), WebAssembly.RuntimeError);
  });

  test(`a streaming response ends with UNAVAILABLE if a trap ${how}`, async () => {
    assert.match(await streamResponse(new Headers(), { next: enter }).text(), UNAVAILABLE_TRAILER);
  });

  test(`a stream on a WebSocket closes with UNAVAILABLE if a trap ${how}`, async () => {
    assert.equal(await closeCodeOf({ next: enter, cancel() {} }), UNAVAILABLE_CLOSE_CODE);
  });

  test(`a Durable Object aborts and restarts if a trap ${how}`, async () => {
    const events = {
      call: (shard) => shard.call("publish", new Uint8Array()),
      alarm: (shard) => shard.alarm(),
      message: (shard) => shard.webSocketMessage({}, new ArrayBuffer(1)),
      close: (shard) => shard.webSocketClose({}),
    };
    for (const [name, send] of Object.entries(events)) {
      const aborted = Promise.withResolvers();
      const kv = { get() {}, put() {} };
      const ctx = { id: { name: "shard-0" }, storage: { kv }, getTags: () => ["1"], abort: aborted.resolve };
      await assert.rejects(send(new ConclaveShard(ctx, { enter })), WebAssembly.RuntimeError, name);
      assert.match(await aborted.promise, /^shard-0 restarts/, name);
    }
  });
}

test("a WebSocket is closed if reading its stream's status traps", async () => {
  assert.equal(await closeCodeOf({ next: async () => undefined, status: trap, cancel() {} }), UNAVAILABLE_CLOSE_CODE);
});
