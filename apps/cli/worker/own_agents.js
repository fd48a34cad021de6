// @ts-check
// Wakes the `AgentObject`s of the same Worker through their bindings. On Cloudflare a Worker cannot fetch its own address.
//
// The other half is web-client/ts/cloudflare/own_backend.ts.

/** Names the calling agent in a request to `ConclaveEntrypoint`. */
export const AGENT_NAME_HEADER = "conclave-own-agent";

/** Such an agent's webhook is `https://HOST/OBJECT_ID`. No name under `.invalid` ever resolves. */
const HOST = "conclave.invalid";

/** The status after which the backend deletes a webhook. */
const GONE = 410;

/** @type {WeakMap<object, object>} */
const extended = new WeakMap();

/**
 * Returns the Worker's bindings, with webhooks to its own agents allowed and delivered.
 * @param {{ CONCLAVE_PUSH_WEBHOOK_DOMAINS?: unknown }} env
 */
export function withOwnAgents(env) {
  const found = extended.get(env) ?? {
    ...env,
    CONCLAVE_PUSH_WEBHOOK_DOMAINS: withHost(env.CONCLAVE_PUSH_WEBHOOK_DOMAINS ?? ""),
    // `postPush` in edge/js/platform.js sends through this binding.
    ConclavePublicNetwork: {
      fetch: (/** @type {string} */ url, /** @type {RequestInit} */ init) =>
        new URL(url).hostname === HOST ? deliver(env, url, init) : fetch(url, init),
    },
  };
  extended.set(env, found);
  return found;
}

/** A value that is no text stays as it is, so that the backend reports it. */
function withHost(/** @type {unknown} */ domains) {
  if (typeof domains !== "string") return domains;
  return domains === "" ? HOST : `${domains},${HOST}`;
}

/**
 * Any caller can register such a webhook. So it needs the id of an object, which cannot be guessed. It reaches only a method
 * that no other class has, never `fetch`, and that method checks the signature.
 * @param {object} env @param {string} url @param {RequestInit} init
 */
async function deliver(env, url, { method, headers, body }) {
  const object = objectWithId(env, new URL(url).pathname.slice(1));
  const status = object ? await object.conclaveWebhook(new Request(url, { method, headers, body })) : GONE;
  return new Response(null, { status });
}

/** @returns {{ conclaveWebhook(request: Request): Promise<number> } | undefined} */
function objectWithId(/** @type {object} */ env, /** @type {string} */ id) {
  // By its shape, because a wrapper may hide its class. A service binding seems to have every method.
  const isNamespace = (/** @type {unknown} */ value) =>
    typeof Object(value).idFromString === "function" && Object(value).conclaveNoSuchMethod === undefined;
  for (const namespace of Object.values(env).filter(isNamespace)) {
    try {
      return namespace.get(namespace.idFromString(id));
    } catch {
      // Expected: the id belongs to another namespace.
    }
  }
  return undefined;
}
