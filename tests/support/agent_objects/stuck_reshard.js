// @ts-nocheck
// A Worker with the backend, in which a test can hold one step of a reshard. `/hold?shard=shard-2&step=Switch` keeps
// that step from running until the runtime ends. With `&times=1`, a repeat of the step runs. `/hold` tells whether the
// step has arrived.

import { DurableObject } from "cloudflare:workers";
import { routeConclave, ConclaveShard as Shard } from "conclave/worker";

export { ConclaveEntrypoint, ConclaveRegistry, ConclaveSequencer } from "conclave/worker";

let hold = { arrivals: 0 };

export class ConclaveShard extends Shard {
  async call(method, body) {
    const isWatched = method === "reshard" && this.ctx.id.name === hold.shard;
    if (isWatched && new TextDecoder().decode(body).includes(`"${hold.step}"`)) {
      hold.arrivals += 1;
      if (hold.arrivals <= Number(hold.times)) await scheduler.wait(3_600_000);
    }
    return super.call(method, body);
  }
}

/** The harness binds this class. */
export class Agent extends DurableObject {}

export default {
  async fetch(request, env, ctx) {
    const { pathname, searchParams } = new URL(request.url);
    if (pathname !== "/hold") return routeConclave(request, env, ctx);
    if (searchParams.size > 0) hold = { arrivals: 0, times: Infinity, ...Object.fromEntries(searchParams) };
    return Response.json(hold.arrivals > 0);
  },
};
