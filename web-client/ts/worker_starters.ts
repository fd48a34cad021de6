/**
 * Starts the package's workers. The worker script must be found at run time even after a bundler has moved it, so this
 * file sits next to the script and refers to it by a relative URL.
 */
import { isInViteCache, wasmModuleUrl } from "./wasm_url.js";

/**
 * Returns the URL of the worker script in the installed package. Vite's dev server can move this file into its cache
 * while leaving the script behind.
 */
const installedScriptUrl = () => new URL("conclave_worker.js", wasmModuleUrl());

// Bundlers recognise only a literal `new Worker(new URL(…, import.meta.url))`, so the branches cannot share code.
export const startDedicatedWorker = () =>
  isInViteCache()
    ? new Worker(installedScriptUrl(), { type: "module", name: "conclave" })
    : new Worker(new URL("./conclave_worker.js", import.meta.url), { type: "module", name: "conclave" });
export const startSharedWorker = () =>
  isInViteCache()
    ? new SharedWorker(installedScriptUrl(), { type: "module", name: "conclave" })
    : new SharedWorker(new URL("./conclave_worker.js", import.meta.url), { type: "module", name: "conclave" });
