// Runs the backend or the starter's Worker with its clock set back, so that returning to the real time looks like many
// days passing. The starter's pages follow the deployment's clock.

/** @import { UserMachine } from "./release.mjs" */
import fs from "node:fs";
import path from "node:path";

const BACKEND_CLASSES = ["ConclaveRegistry", "ConclaveSequencer", "ConclaveShard"];

/**
 * Sets the clock of this JavaScript realm back by `ms`, and returns a function that restores it. The function is
 * self-contained, so its source text can run in the Worker.
 * @param {number} ms
 */
export function setClockBack(ms) {
  const RealDate = Date;
  const now = () => RealDate.now() - ms;
  globalThis.Date = new Proxy(RealDate, {
    construct: (_, given) => Reflect.construct(RealDate, given.length > 0 ? given : [now()]),
    get: (_, name) => (name === "now" ? now : Reflect.get(RealDate, name)),
  });
  return () => {
    globalThis.Date = RealDate;
  };
}

/**
 * Adapts a Durable Object class to a clock that is `ms` behind, because the runtime's alarms follow the real clock.
 * Like `setClockBack`, this function is self-contained, so its source text can run in the Worker.
 * @param {any} Base @param {number} ms
 */
export function inThePast(Base, ms) {
  if (ms === 0) return Base;
  // The maximum delay of an alarm, so that no alarm is still pending when the Worker returns to the real time.
  const ALARM_MS_MAX = 5_000;
  return class extends Base {
    constructor(/** @type {any} */ ctx, /** @type {unknown} */ env) {
      const { storage } = ctx;
      const set = storage.setAlarm.bind(storage);
      const get = storage.getAlarm.bind(storage);
      storage.setAlarm = (/** @type {number | Date} */ at) => set(Math.min(Number(at), Date.now() + ALARM_MS_MAX) + ms);
      storage.getAlarm = () => get().then((/** @type {number | null} */ at) => at && at - ms);
      super(ctx, env);
    }
  };
}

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
