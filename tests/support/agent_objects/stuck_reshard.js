// @ts-nocheck
// A Worker with the backend, in which a test can hold a reshard between two shards' switches. `/hold?shard-2` keeps that shard's switch
// from running until the runtime ends, and `/hold` tells whether it has arrived.

import { DurableObject } from "cloudflare:workers";
import { routeConclave, ConclaveShard as Shard } from "conclave/worker";

export { ConclaveEntrypoint, ConclaveRegistry, ConclaveSequencer } from "conclave/worker";

const hold = { shard: undefined, hasArrived: false };

export class ConclaveShard extends Shard {
  async call(method, body) {
    const isSwitch = method === "reshard" && new TextDecoder().decode(body).includes('"Switch"');
    if (isSwitch && this.ctx.id.name === hold.shard) {
      hold.hasArrived = true;
      await scheduler.wait(3_600_000);
    }
    return super.call(method, body);
  }
}

/** The harness binds this class. */
export class Agent extends DurableObject {}

export default {
  async fetch(request, env, ctx) {
    const { pathname, search } = new URL(request.url);
    if (pathname !== "/hold") return routeConclave(request, env, ctx);
    if (search) hold.shard = search.slice(1);
    return Response.json(hold.hasArrived);
  },
};
