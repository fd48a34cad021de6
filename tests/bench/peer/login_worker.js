// An app that hosts the backend and has a login. Its `authenticate` trusts a cookie, so that the rows show the
// backend's cost and not that of a login library.

import { routeConclave } from "conclave/worker";

export { ConclaveRegistry, ConclaveSequencer, ConclaveShard } from "conclave/worker";

function authenticate(request) {
  const user = /^user=(\w+)$/.exec(request.headers.get("cookie") ?? "")?.[1];
  return user === undefined ? null : { user };
}

export default {
  async fetch(request, env, ctx) {
    return (await routeConclave(request, env, ctx, { authenticate })) ?? new Response(null, { status: 404 });
  },
};
