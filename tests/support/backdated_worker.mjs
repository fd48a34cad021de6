// Runs the starter's Worker in the past, so that the present is many days later for it. Its pages follow the
// deployment's clock.

/** @import { UserMachine } from "./release.mjs" */

/**
 * Sets the clock of this realm back, and returns a function that restores it. It needs nothing from this module, so the
 * Worker can run its text.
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
 * Adapts the class of a Durable Object to a clock that is `ms` behind, because the runtime's alarms follow the real
 * clock. It needs nothing from this module either.
 * @param {any} Base @param {number} ms
 */
export function inThePast(Base, ms) {
  if (ms === 0) return Base;
  // Each alarm rings this soon, so that none is still waiting when the Worker returns to the present.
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
 * Writes a second entry point beside the starter's, which runs it `ms` milliseconds ago. Returns its path.
 * @param {UserMachine} machine @param {number} ms
 */
export function writePastWorker(machine, ms) {
  const classes = ["ConclaveRegistry", "ConclaveSequencer", "ConclaveShard", "Assistant"];
  machine.write("worker/clock.js", `(${setClockBack})(${ms});`);
  machine.write(
    "worker/past.js",
    `import "./clock.js";
    import * as worker from "./index.ts";
    export { default, ConclaveEntrypoint } from "./index.ts";
    ${inThePast}
    ${classes.map((name) => `export const ${name} = inThePast(worker.${name}, ${ms});`).join("\n")}`,
  );
  return "worker/past.js";
}
