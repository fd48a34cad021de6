// The Worker: Conclave's backend at /conclave/. Add your own routes after it.

import { routeConclave } from "conclave/worker";

export { ConclaveEntrypoint, ConclaveRegistry, ConclaveSequencer, ConclaveShard } from "conclave/worker";

export default {
  async fetch(request, env, ctx) {
    return (await routeConclave(request, env, ctx)) ?? new Response(null, { status: 404 });
  },
};
