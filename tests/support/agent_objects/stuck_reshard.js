// @ts-nocheck
// A Worker that includes the backend and lets a test block one step of a reshard. `/hold?shard=shard-2&step=Switch`
// blocks that step until the runtime exits. With `&times=1`, only the first attempt is blocked. `/hold` without
// parameters returns whether the step has been reached.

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

/** An empty class, needed because the test harness creates a binding for `Agent`. */
export class Agent extends DurableObject {}

export default {
  async fetch(request, env, ctx) {
    const { pathname, searchParams } = new URL(request.url);
    if (pathname !== "/hold") return routeConclave(request, env, ctx);
    if (searchParams.size > 0) hold = { arrivals: 0, times: Infinity, ...Object.fromEntries(searchParams) };
    return Response.json(hold.arrivals > 0);
  },
};
