/** Connects the wasm module to the hosts. It is apart from `core.ts`, so that `verify` loads no host. */
import { loadCore } from "../core.js";
import type { EndpointOptions } from "../types.js";
import { databases } from "./select.js";

/** Loads the wasm module for a function that opens a store. */
export async function loadStoreCore(wasm: EndpointOptions["wasm"]): ReturnType<typeof loadCore> {
  const module = await loadCore(wasm);
  module.use_databases(databases);
  return module;
}
