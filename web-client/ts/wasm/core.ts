/**
 * The protocol's rules run in a wasm module, the *core*, which must be started before use. This starts one instance for a whole page or
 * process (`loadCore`), or one that its caller shares with nobody (`startCore`).
 */
// A static import, because service workers forbid `import()`.
import { compileModule, mismatch, type WasmSource } from "./source.js";
import * as core from "../conclave_web_client.js";

/** The exports of one running instance of the wasm module. */
export type Core = Omit<typeof core, "createGlue">;

let compiled: Promise<WebAssembly.Module> | undefined;
let loaded: Promise<Core> | undefined;

/**
 * Loads the wasm module, once for the page. Importing the package does not fetch it.
 *
 * On Cloudflare each call gets a new instance. The runtime can end an invocation inside the module, which leaves its memory damaged.
 *
 * @throws `ConclaveError` `module-unavailable`, retryable if the download failed. A later call tries again.
 */
export function loadCore(wasm: WasmSource | undefined): Promise<Core> {
  if (globalThis.navigator?.userAgent === "Cloudflare-Workers") return startCore(wasm);
  loaded ??= load(wasm).catch((error: unknown) => {
    loaded = undefined;
    throw error;
  });
  return loaded;
}

/** Like {@link loadCore}, but only downloads and compiles the module. Browsers do that off the page's thread. */
export function compileCore(wasm: WasmSource | undefined): Promise<WebAssembly.Module> {
  compiled ??= compileModule(wasm).catch((error: unknown) => {
    compiled = undefined;
    throw error;
  });
  return compiled;
}

/**
 * Starts an instance that shares no memory and no queue of tasks with any other. It is freed with its last reference.
 *
 * @throws the errors of {@link loadCore}.
 */
export async function startCore(wasm: WasmSource | undefined): Promise<Core> {
  return instantiate(core.createGlue(), await compileModule(wasm));
}

async function load(wasm: WasmSource | undefined): Promise<Core> {
  return instantiate(core, await compileCore(wasm)).catch((error: unknown) => {
    compiled = undefined;
    throw error;
  });
}

async function instantiate(glue: Core, module: WebAssembly.Module): Promise<Core> {
  await glue.default({ module_or_path: module }).catch((cause: unknown) => Promise.reject(mismatch(cause)));
  return glue;
}
