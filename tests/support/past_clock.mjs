// Sets the clock back in Node or in a Worker. Workers bundle this file, so it must not import Node's modules.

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
