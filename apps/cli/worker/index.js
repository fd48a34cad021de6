// @ts-check
// `conclave/worker`: runs the backend inside an app's own Worker. `index.d.ts` documents the exports. Start at
// `routeConclave`.
//
// `#backend` is the Worker built from `edge/`, the same file that `conclave dev` and bundles run.

/** @import { RouteOptions } from "./index.js" */
import { WorkerEntrypoint } from "cloudflare:workers";
import backend, * as objects from "#backend";
import verifyPage from "#verify-page";
import { validateLogin, BackendMount } from "./backend_mount.js";
import { AGENT_NAME_HEADER, withLocalAgentWebhooks } from "./local_agent_webhooks.js";

/**
 * The response headers for the verification page. The rest of its Content Security Policy is in a `<meta>` tag, where
 * `frame-ancestors` is not allowed.
 */
const VERIFY_HEADERS = {
  "content-type": "text/html; charset=utf-8",
  "content-security-policy": "frame-ancestors 'none'",
  "x-frame-options": "DENY",
  "x-content-type-options": "nosniff",
  "cache-control": "public, max-age=3600",
};

/**
 * @param {Request} request @param {object} env @param {ExecutionContext} ctx @param {RouteOptions} [options]
 * @returns {Promise<Response | null>}
 */
export async function routeConclave(request, env, ctx, options = {}) {
  const mount = new BackendMount(options);
  const route = mount.route(request.url);
  if (route === undefined) return null;
  if (route.to === "backend") {
    return backend.fetch(
      new Request(route.url, request),
      withLocalAgentWebhooks(env),
      ctx,
      mount.authenticatorFor(request),
    );
  }
  if (!["GET", "HEAD"].includes(request.method))
    return new Response(null, { status: 405, headers: { allow: "GET, HEAD" } });
  return new Response(request.method === "GET" ? verifyPage : null, { headers: VERIFY_HEADERS });
}

/** @param {boolean} isSuspended @returns {(user: string, env: object, ctx: ExecutionContext) => Promise<void>} */
const suspensionSetter = (isSuspended) => async (address, env, ctx) => {
  const user = /^user:(.+)$/s.exec(address)?.[1];
  if (user === undefined) throw new TypeError('a user\'s address must be "user:" followed by the id from your login');
  await objects.setSuspended(withLocalAgentWebhooks(env), ctx, validateLogin({ user }).user, isSuspended);
};

export const suspendUser = suspensionSetter(true);
export const resumeUser = suspensionSetter(false);

/**
 * Serves the backend to the Worker's own agents. External HTTP requests cannot reach a named entrypoint, so the agent
 * name in the request header is trusted.
 */
export class ConclaveEntrypoint extends WorkerEntrypoint {
  /** @param {Request} request */
  fetch(request) {
    const agent = request.headers.get(AGENT_NAME_HEADER);
    return backend.fetch(request, withLocalAgentWebhooks(this.env), this.ctx, async () => (agent ? { agent } : null));
  }
}

/** @param {typeof objects.ConclaveShard} Base */
const withAppBindings = (Base) =>
  class extends Base {
    /** @param {DurableObjectState} ctx @param {object} env */
    constructor(ctx, env) {
      super(ctx, withLocalAgentWebhooks(env));
    }
  };

export const ConclaveRegistry = withAppBindings(objects.ConclaveRegistry);
export const ConclaveSequencer = withAppBindings(objects.ConclaveSequencer);
export const ConclaveShard = withAppBindings(objects.ConclaveShard);
