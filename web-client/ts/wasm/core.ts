/**
 * Instantiates the *core*, the wasm module that implements the protocol's rules. `loadCore` returns the instance shared
 * by a whole page or process, and `createIsolatedCore` creates a private one.
 */
// The wasm glue is imported statically, because service workers forbid `import()`.
import { compileModule, versionMismatchError, type WasmSource } from "./source.js";
import * as core from "../conclave_web_client.js";

/** The exports of one running instance of the wasm module. */
export type CoreWasmExports = Omit<typeof core, "createGlue">;

let compiled: Promise<WebAssembly.Module> | undefined;
let loaded: Promise<CoreWasmExports> | undefined;

/**
 * Loads and instantiates the wasm module, once per page. Merely importing the package does not fetch it.
 *
 * On Cloudflare, each call gets a new instance, because the runtime can terminate an invocation inside the module and
 * leave its memory corrupted.
 *
 * @throws `ConclaveError` `module-unavailable`, retryable if the download failed. A later call tries again.
 */
export function loadCore(wasm: WasmSource | undefined): Promise<CoreWasmExports> {
  if (globalThis.navigator?.userAgent === "Cloudflare-Workers") return createIsolatedCore(wasm);
  loaded ??= instantiateSharedCore(wasm).catch((error: unknown) => {
    loaded = undefined;
    throw error;
  });
  return loaded;
}

/** Like {@link loadCore}, but only downloads and compiles the module, which browsers do off the main thread. */
export function compileCore(wasm: WasmSource | undefined): Promise<WebAssembly.Module> {
  compiled ??= compileModule(wasm).catch((error: unknown) => {
    compiled = undefined;
    throw error;
  });
  return compiled;
}

/**
 * Creates an instance of the wasm module that shares no memory or task queue with any other. It is garbage-collected
 * once nothing refers to it.
 *
 * @throws the errors of {@link loadCore}.
 */
export async function createIsolatedCore(wasm: WasmSource | undefined): Promise<CoreWasmExports> {
  return instantiate(core.createGlue(), await compileModule(wasm));
}

async function instantiateSharedCore(wasm: WasmSource | undefined): Promise<CoreWasmExports> {
  return instantiate(core, await compileCore(wasm)).catch((error: unknown) => {
    compiled = undefined;
    throw error;
  });
}

async function instantiate(glue: CoreWasmExports, module: WebAssembly.Module): Promise<CoreWasmExports> {
  await glue.default({ module_or_path: module }).catch((cause: unknown) => Promise.reject(versionMismatchError(cause)));
  return glue;
}
