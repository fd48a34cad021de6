// Wraps the Worker of examples/deal-room with a bucket in memory, because workerd alone has no R2. A request for
// `/witnesses/DEAL/METHOD` calls that method on both witnesses, so that a test can control the order of events.
import worker, * as real from "../../examples/deal-room/worker/index.ts";

export * from "../../examples/deal-room/worker/index.ts";

const objects = new Map();
const DEALS = {
  async put(key, value, { customMetadata } = {}) {
    objects.set(key, { key, customMetadata, uploaded: new Date(), bytes: await new Response(value).bytes() });
  },
  get: async (key) => (objects.has(key) ? new Response(objects.get(key).bytes) : null),
  list: async ({ prefix }) => ({ objects: [...objects.values()].filter(({ key }) => key.startsWith(prefix)) }),
  async delete(keys) {
    for (const key of [keys].flat()) objects.delete(key);
  },
};

/** The deals whose `onAgreement` throws after it has logged its line. */
const failing = new Set();
const { log } = console;
console.log = (line, ...others) => {
  log(line, ...others);
  if (failing.has(/^Agreement in deal (\w+)/.exec(line)?.[1])) throw new Error("the payment failed");
};

const withBucket = (Base) =>
  class extends Base {
    constructor(ctx, env) {
      super(ctx, { ...env, DEALS });
    }

    failAgreements() {
      failing.add(this.ledger.deal.id);
    }

    forbidWaking() {
      this.withEndpoint = () => Promise.reject(new Error("the witness was woken"));
    }
  };

export const Recorder = withBucket(real.Recorder);
export const Witness = withBucket(real.Witness);

export default {
  async fetch(request, env, ctx) {
    const [, route, id, method] = new URL(request.url).pathname.split("/");
    if (route !== "witnesses") return worker.fetch(request, { ...env, DEALS }, ctx);
    const witnesses = [env.RECORDER.getByName(`deal-${id}-a`), env.WITNESS.getByName(`deal-${id}-b`)];
    await Promise.all(witnesses.map((witness) => witness[method]()));
    return new Response();
  },
};
