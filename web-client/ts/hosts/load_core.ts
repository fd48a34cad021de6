/**
 * Loads the wasm module, which has no storage of its own, and connects it to the databases of a *host* (the platform's
 * storage). This is separate from `wasm/core.ts` so that `verify`, which needs no store, does not load any host.
 */
import { type CoreWasmExports, loadCore, createIsolatedCore } from "../wasm/core.js";
import type { WasmSource } from "../wasm/source.js";
import type { StorageHost } from "./host.js";
import { databases, isPlatformHost } from "./select_host.js";

/**
 * Loads the wasm module and connects it to the databases of `host`, ready to open a store.
 *
 * A caller-supplied host (a Durable Object's) gets a new wasm instance each time. A Durable Object can be reset in the
 * middle of a call, which would leave a shared instance hanging for all the other objects that use it.
 */
export async function loadStoreCore(host: StorageHost, wasm: WasmSource | undefined): Promise<CoreWasmExports> {
  const isShared = isPlatformHost(host);
  const core = await (isShared ? loadCore(wasm) : createIsolatedCore(wasm));
  core.set_database_provider(isShared ? databases : host);
  return core;
}
