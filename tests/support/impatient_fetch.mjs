// Node's `fetch` gives up after 300 seconds without headers or data. Importing this module lowers both limits to the
// least that Node can measure, about a second, so that a test meets them at once.

import assert from "node:assert/strict";
import http from "node:http";
import { listen } from "./listen.mjs";

const DISPATCHER = Symbol.for("undici.globalDispatcher.1");

// The first call creates the dispatcher.
await fetch("data:,");
const Dispatcher = Reflect.get(globalThis, DISPATCHER).constructor;
Reflect.set(globalThis, DISPATCHER, new Dispatcher({ headersTimeout: 1, bodyTimeout: 1 }));

/** Resolves when the limit has passed twice. By then, it has ended every earlier request that it applies to. */
export async function outlastFetch() {
  const silent = http.createServer();
  const url = await listen(silent);
  for (const _ of ["once", "twice"]) {
    assert.equal((await fetch(url).catch((error) => error)).cause.code, "UND_ERR_HEADERS_TIMEOUT");
  }
  silent.close().closeAllConnections();
}
