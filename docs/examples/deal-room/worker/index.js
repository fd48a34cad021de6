import { env } from "cloudflare:workers";
import { routeConclave } from "conclave/worker";

export { ConclaveEntrypoint, ConclaveRegistry, ConclaveSequencer, ConclaveShard } from "conclave/worker";

// STAND-IN: the login believes any address. No deploy uploads .dev.vars.
if (env.STAND_IN_LOGIN !== "local") throw new Error("Replace the login, or put STAND_IN_LOGIN=local into .dev.vars.");
function authenticate({ headers }) {
  const user = headers.get("cookie")?.match(/(?:^|; )user=([^;]+)/)?.[1];
  return user ? { user } : null;
}

export default {
  async fetch(request, env, ctx) {
    return (await routeConclave(request, env, ctx, { authenticate })) ?? new Response(null, { status: 404 });
  },
};
