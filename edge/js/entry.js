// @ts-check
// The runtime's entry module. Exports the Worker's fetch handler and the Durable Object classes.

/** @import { AppLogin } from "./index.js" */
import wasmModule from "./index_bg.wasm";
import { __wbg_reset_state, handleFetch, handleSuspension, initSync, logPanics } from "./index.js";
import { instanceLostResponse } from "./http.js";
import { callInstance, setInstanceReplacer } from "./wasm_instance.js";
import { createDurableObjectClass } from "./durable_object.js";

/**
 * Creates a WebAssembly instance and undoes the start-up side effects of the `worker` crate: its panic hook, and its
 * change to the global `Error.stackTraceLimit`, which the app may share.
 */
function startWasmInstance(/** @type {() => void} */ instantiate) {
  const limit = Reflect.get(Error, "stackTraceLimit");
  instantiate();
  Reflect.set(Error, "stackTraceLimit", limit);
  logPanics();
}

setInstanceReplacer(() => startWasmInstance(__wbg_reset_state));
startWasmInstance(() => initSync({ module: wasmModule }));

export const ConclaveSequencer = createDurableObjectClass("sequencer", "ConclaveSequencer");
export const ConclaveShard = createDurableObjectClass("shard", "ConclaveShard");
export const ConclaveRegistry = createDurableObjectClass("registry", "ConclaveRegistry");

/**
 * Suspends a user or lifts the suspension. Only `conclave/worker` calls this. It is not a method of the default export,
 * because a service binding could then call it too.
 * @type {typeof handleSuspension}
 */
export function setSuspended(env, ctx, userId, isSuspended) {
  return callInstance(() => handleSuspension(env, ctx, userId, isSuspended));
}

export default {
  /**
   * Handles an HTTP request. `login` is passed only by `conclave/worker` (in apps/cli/worker), never by the runtime.
   * @param {Request} request
   * @param {object} env
   * @param {ExecutionContext} ctx
   * @param {AppLogin} [login]
   */
  async fetch(request, env, ctx, login) {
    const response = callInstance(() => handleFetch(request, env, ctx, login)).catch((error) =>
      instanceLostResponse(request, error),
    );
    // Without this, the runtime would stop a call whose client has disconnected, and the call would never free its
    // memory.
    ctx.waitUntil(response);
    return response;
  },
};
