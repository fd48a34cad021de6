// The Worker: Conclave's backend at /conclave/. Add your own routes after it.

import { routeConclave } from "conclave/worker";

export { ConclaveEntrypoint, ConclaveRegistry, ConclaveSequencer, ConclaveShard } from "conclave/worker";

// Native gRPC clients accept only a host and port, not a path prefix, so the RPCs and the files that they refer to are
// also served at the root. `run_worker_first` in wrangler.jsonc lists the same paths.
const AT_ROOT = /^\/((xmtp|conclave|grpc)\.|files\/)/;

export default {
  async fetch(request, env, ctx) {
    const prefix = AT_ROOT.test(new URL(request.url).pathname) ? "" : "/conclave";
    return (await routeConclave(request, env, ctx, { prefix })) ?? new Response(null, { status: 404 });
  },
};
