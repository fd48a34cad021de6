// Runs the starter's Worker in the past, so that the present is many days later for it. Its pages follow the deployment's clock.

/** @import { UserMachine } from "./release.mjs" */

/** While the Worker is in the past, each alarm rings this soon. So none is still waiting when its time has long passed. */
const ALARM_MS_MAX = 5_000;

/** Sets the clock of this realm back. It needs nothing from this module, so the Worker can run its text. @param {number} ms */
function setClockBack(ms) {
  const RealDate = Date;
  const now = () => RealDate.now() - ms;
  globalThis.Date = new Proxy(RealDate, {
    construct: (_, given) => Reflect.construct(RealDate, given.length > 0 ? given : [now()]),
    get: (_, name) => (name === "now" ? now : Reflect.get(RealDate, name)),
  });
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
    // The runtime's alarms follow the real clock.
    const inThePast = (Base) => class extends Base {
      constructor(ctx, env) {
        const { storage } = ctx;
        const [set, get] = [storage.setAlarm.bind(storage), storage.getAlarm.bind(storage)];
        storage.setAlarm = (at) => set(Math.min(Number(at), Date.now() + ${ALARM_MS_MAX}) + ${ms});
        storage.getAlarm = () => get().then((at) => at && at - ${ms});
        super(ctx, env);
      }
    };
    ${classes.map((name) => `export const ${name} = inThePast(worker.${name});`).join("\n")}`,
  );
  return "worker/past.js";
}
