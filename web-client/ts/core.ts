// A static import, because service workers forbid `import()`.
import * as core from "./conclave_web_client.js";
import { compileModule, mismatch } from "./module_source.js";
import type { OpenOptions } from "./types.js";

let compiled: Promise<WebAssembly.Module> | undefined;
let loaded: Promise<typeof core> | undefined;

/**
 * Loads the wasm module, once for the page. Importing the package does not fetch it.
 *
 * @throws `OpenError` `module-unavailable`, retryable if the download failed. A later call tries again.
 */
export function loadCore(wasm: OpenOptions["wasm"]): Promise<typeof core> {
  loaded ??= load(wasm).catch((error: unknown) => {
    loaded = undefined;
    throw error;
  });
  return loaded;
}

/** Like {@link loadCore}, but only downloads and compiles the module. Browsers do that off the page's thread. */
export function compileCore(wasm: OpenOptions["wasm"]): Promise<WebAssembly.Module> {
  compiled ??= compileModule(wasm).catch((error: unknown) => {
    compiled = undefined;
    throw error;
  });
  return compiled;
}

async function load(wasm: OpenOptions["wasm"]): Promise<typeof core> {
  await core.default({ module_or_path: await compileCore(wasm) }).catch((cause: unknown) => {
    compiled = undefined;
    throw mismatch(cause);
  });
  return core;
}
