// Runs the backend or the starter's Worker with its clock set back, so that returning to the real time looks like many
// days passing. The starter's pages follow the deployment's clock.

/** @import { UserMachine } from "./release.mjs" */
import fs from "node:fs";
import path from "node:path";
import { inThePast, setClockBack } from "./past_clock.mjs";

const BACKEND_CLASSES = ["ConclaveRegistry", "ConclaveSequencer", "ConclaveShard"];

/**
 * Returns source text that exports the `classes` of a module named `worker`, adapted by `inThePast`.
 * @param {string[]} classes @param {number} ms
 */
const pastClassesSource = (classes, ms) =>
  [inThePast, ...classes.map((name) => `export const ${name} = inThePast(worker.${name}, ${ms});`)].join("\n");

/**
 * Writes a second entry point that runs the starter's Worker `ms` milliseconds in the past, and returns its path.
 * @param {UserMachine} machine @param {number} ms
 */
export function writePastWorker(machine, ms) {
  machine.write("worker/clock.js", `(${setClockBack})(${ms});`);
  machine.write(
    "worker/past.js",
    `import "./clock.js";
    import * as worker from "./index.ts";
    export { default, ConclaveEntrypoint } from "./index.ts";
    ${pastClassesSource([...BACKEND_CLASSES, "Assistant"], ms)}`,
  );
  return "worker/past.js";
}

/**
 * Writes a build of the backend that runs `ms` milliseconds in the past into `folder`, for the `worker` option of
 * `Deployment.start`.
 * @param {string} folder @param {number} ms
 */
export function writePastBackend(folder, ms) {
  fs.cpSync(new URL("../../target/worker", import.meta.url), folder, { recursive: true });
  fs.renameSync(path.join(folder, "entry.js"), path.join(folder, "backend.js"));
  fs.writeFileSync(path.join(folder, "clock.js"), `(${setClockBack})(${ms});`);
  fs.writeFileSync(
    path.join(folder, "entry.js"),
    `import "./clock.js";
    import * as worker from "./backend.js";
    export { default } from "./backend.js";
    ${pastClassesSource(BACKEND_CLASSES, ms)}`,
  );
}
