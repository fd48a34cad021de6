/**
 * The package must find its worker's script at run time, also after a bundler has moved it. This file lies beside that script, and starts
 * the workers by an address that is relative to itself.
 */
import { isInViteCache, moduleAddress } from "./module_address.js";

const installedScript = () => new URL("conclave_worker.js", moduleAddress());

// Bundlers look for the literal forms with `import.meta.url`.
export const startDedicated = () =>
  isInViteCache()
    ? new Worker(installedScript(), { type: "module", name: "conclave" })
    : new Worker(new URL("./conclave_worker.js", import.meta.url), { type: "module", name: "conclave" });
export const startShared = () =>
  isInViteCache()
    ? new SharedWorker(installedScript(), { type: "module", name: "conclave" })
    : new SharedWorker(new URL("./conclave_worker.js", import.meta.url), { type: "module", name: "conclave" });
