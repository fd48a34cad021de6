// Runs the built Worker in an isolate that outlives its variables. `PUT /variables` stands in for a deploy that changes
// only bindings: later requests, and objects that start later, receive a new `env`, while the global scope stays. See
// https://developers.cloudflare.com/workers/runtime-apis/bindings/#making-changes-to-bindings
//
// Every request receives a new copy of `env`, as it does behind a wrapper.

import backend, * as objects from "./entry.js";

/** @type {Record<string, string>} */
let variables = {};

/** @param {new (ctx: object, env: object) => object} Base */
const withVariables = (Base) =>
  class extends Base {
    /** @param {object} ctx @param {object} env */
    constructor(ctx, env) {
      super(ctx, { ...env, ...variables });
    }
  };

export const ConclaveRegistry = withVariables(objects.ConclaveRegistry);
export const ConclaveSequencer = withVariables(objects.ConclaveSequencer);
export const ConclaveShard = withVariables(objects.ConclaveShard);

export default {
  /** @param {Request} request @param {object} env @param {object} ctx */
  async fetch(request, env, ctx) {
    if (!request.url.endsWith("/variables")) return backend.fetch(request, { ...env, ...variables }, ctx);
    variables = await request.json();
    return new Response(null, { status: 204 });
  },
};
