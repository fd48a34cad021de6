// @ts-check
// The runtime's entry module. Exports the Worker's fetch handler and the Durable Object classes.

import wasmModule from "./index_bg.wasm";
import { __wbg_reset_state, handleFetch, initSync } from "./index.js";
import { lostResponse } from "./http.js";
import { InstanceWatch, ensureInstance, replaceInstanceWith } from "./instance.js";
import { objectClass } from "./object.js";

// Rust schedules every poll of a future with `queueMicrotask`. The runtime's own version builds a native wrapper for each
// task, which took a fifth of the time of a delivery. A promise uses the same queue.
globalThis.queueMicrotask = (task) => void Promise.resolve().then(() => task());

replaceInstanceWith(__wbg_reset_state);
initSync({ module: wasmModule });

export const Sequencer = objectClass("sequencer");
export const Shard = objectClass("shard");
export const Registry = objectClass("registry");

/** @type {ExportedHandler} */
export default {
  async fetch(request, env, ctx) {
    ensureInstance();
    const watch = new InstanceWatch();
    try {
      const response = Promise.race([handleFetch(request, env, ctx), watch.lost.then(() => lostResponse(request))]);
      // Without this, the runtime stops a call whose client has gone, and the call never frees its memory.
      ctx.waitUntil(response);
      return await response;
    } finally {
      watch.end();
    }
  },
};
