/** Starts the package's workers. This file lies beside their script, for the same reason as `module_address.ts`. */

// Bundlers look for these literal forms.
export const startDedicated = () =>
  new Worker(new URL("./conclave_worker.js", import.meta.url), { type: "module", name: "conclave" });
export const startShared = () =>
  new SharedWorker(new URL("./conclave_worker.js", import.meta.url), { type: "module", name: "conclave" });
