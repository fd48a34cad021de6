/**
 * The package must find its worker's script at run time, also after a bundler has moved it. This file lies beside that script, and starts
 * the workers by an address that is relative to itself.
 */
import { isInViteCache, moduleAddress } from "./module_address.js";

/** Vite's dev server can move this file into its cache, and leave the worker's script in the installed package. */
const installedScript = () => new URL("conclave_worker.js", moduleAddress());

// Bundlers recognise only a literal `new Worker(new URL(…, import.meta.url))`, so the branches cannot share code.
export const startDedicated = () =>
  isInViteCache()
    ? new Worker(installedScript(), { type: "module", name: "conclave" })
    : new Worker(new URL("./conclave_worker.js", import.meta.url), { type: "module", name: "conclave" });
export const startShared = () =>
  isInViteCache()
    ? new SharedWorker(installedScript(), { type: "module", name: "conclave" })
    : new SharedWorker(new URL("./conclave_worker.js", import.meta.url), { type: "module", name: "conclave" });
