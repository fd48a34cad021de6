/**
 * The wasm module has no storage of its own. This loads it and gives it the databases of a *host*, the platform's storage. It is apart from
 * `wasm/core.ts`, so that `verify`, which needs no store, loads no host.
 */
import { type Core, loadCore, startCore } from "../wasm/core.js";
import type { WasmSource } from "../wasm/source.js";
import type { Host } from "./host.js";
import { databases, isPlatform } from "./select.js";

/**
 * Loads the wasm module for a function that opens a store. A host that the caller passes, a Durable Object's, gets a new instance each
 * time: an object that is reset stops in the middle of a call, and a shared instance would then hang for all its neighbours.
 */
export async function loadStoreCore(host: Host, wasm: WasmSource | undefined): Promise<Core> {
  const isShared = isPlatform(host);
  const core = await (isShared ? loadCore(wasm) : startCore(wasm));
  core.use_databases(isShared ? databases : host);
  return core;
}
