/** Starts the wasm module: one instance for a whole page or process (`loadCore`), or one for a single opening (`startCore`). */
// A static import, because service workers forbid `import()`.
import * as core from "./conclave_web_client.js";
import { compileModule, mismatch } from "./module_source.js";
let compiled;
let loaded;
/**
 * Loads the wasm module, once for the page. Importing the package does not fetch it.
 *
 * @throws `OpenError` `module-unavailable`, retryable if the download failed. A later call tries again.
 */
export function loadCore(wasm) {
  loaded ??= load(wasm).catch((error) => {
    loaded = undefined;
    throw error;
  });
  return loaded;
}
/** Like {@link loadCore}, but only downloads and compiles the module. Browsers do that off the page's thread. */
export function compileCore(wasm) {
  compiled ??= compileModule(wasm).catch((error) => {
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
export async function startCore(wasm) {
  return instantiate(core.createGlue(), await compileModule(wasm));
}
async function load(wasm) {
  return instantiate(core, await compileCore(wasm)).catch((error) => {
    compiled = undefined;
    throw error;
  });
}
async function instantiate(glue, module) {
  await glue.default({ module_or_path: module }).catch((cause) => Promise.reject(mismatch(cause)));
  return glue;
}
