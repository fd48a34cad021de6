// An entry point that deal_room.test.mjs copies next to the deal room's Worker. It adds these routes under /api/test:
//
// - `/days-ago/N` sets the Worker's clock. The pages follow the deployment's clock.
// - `/keys` lists the bucket.
// - `/DEAL/METHOD` calls a method of the deal's recorder, or `erase` on both witnesses.
import worker, * as real from "./index.ts";

export { ConclaveEntrypoint } from "./index.ts";

const RealDate = Date;
let behindMs = 0;
const now = () => RealDate.now() - behindMs;
globalThis.Date = new Proxy(RealDate, {
  construct: (_, given) => Reflect.construct(RealDate, given.length > 0 ? given : [now()]),
  get: (_, name) => (name === "now" ? now : Reflect.get(RealDate, name)),
});

/** Adapts a Durable Object class to the clock, because the runtime's alarms follow the real one. */
const withClock = (Base) =>
  class extends Base {
    constructor(ctx, env) {
      const { storage } = ctx;
      const { setAlarm, getAlarm } = Object.getPrototypeOf(storage);
      storage.setAlarm = (at) => setAlarm.call(storage, Number(at) + behindMs);
      storage.getAlarm = () => getAlarm.call(storage).then((at) => at && at - behindMs);
      super(ctx, env);
    }
  };

export const ConclaveRegistry = withClock(real.ConclaveRegistry);
export const ConclaveSequencer = withClock(real.ConclaveSequencer);
export const ConclaveShard = withClock(real.ConclaveShard);
export const Witness = withClock(real.Witness);

export class Recorder extends withClock(real.Recorder) {
  #hold;

  /** Delays `onRecord`, so that the test can close every page first. */
  holdRecords() {
    this.#hold = Promise.withResolvers();
  }

  releaseRecords() {
    this.#hold.resolve();
  }

  /** Hands over the pending records now, which would otherwise take several seconds. */
  async handOverRecords() {
    await this.pause();
    await this.start();
  }

  async onRecord(record, context) {
    await this.#hold?.promise;
    return super.onRecord(record, context);
  }
}

export default {
  async fetch(request, env, ctx) {
    const [, subject, verb] = /^\/api\/test\/([^/]+)\/?(.*)/.exec(new URL(request.url).pathname) ?? [];
    if (subject === undefined) return worker.fetch(request, env, ctx);
    if (subject === "keys") return Response.json((await env.DEALS.list()).objects.map(({ key }) => key));
    if (subject === "days-ago") behindMs = verb * 86_400_000;
    else await env.RECORDER.getByName(`deal-${subject}-a`)[verb]();
    if (verb === "erase") await env.WITNESS.getByName(`deal-${subject}-b`).erase();
    return new Response();
  },
};
