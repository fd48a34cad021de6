// Node's `fetch` times out after 300 seconds without headers or body data. Importing this module lowers both timeouts
// to the shortest that Node can measure, about a second, so that a test can trigger them quickly.

import assert from "node:assert/strict";
import http from "node:http";
import { listen } from "./listen.mjs";

const DISPATCHER = Symbol.for("undici.globalDispatcher.1");

// Node creates the global dispatcher on the first `fetch` call.
await fetch("data:,");
const Dispatcher = Reflect.get(globalThis, DISPATCHER).constructor;
Reflect.set(globalThis, DISPATCHER, new Dispatcher({ headersTimeout: 1, bodyTimeout: 1 }));

/**
 * Waits for two consecutive `fetch` timeouts. By then, every earlier request that is subject to the timeout has failed.
 */
export async function outlastFetch() {
  const silent = http.createServer();
  const url = await listen(silent);
  for (const _ of ["once", "twice"]) {
    assert.equal((await fetch(url).catch((error) => error)).cause.code, "UND_ERR_HEADERS_TIMEOUT");
  }
  silent.close().closeAllConnections();
}
