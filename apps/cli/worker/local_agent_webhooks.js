// @ts-check
// Wakes `AgentObject`s in the same Worker through their bindings, because a Worker on Cloudflare cannot fetch its own
// URL.
//
// The client-side counterpart is web-client/ts/cloudflare/loopback_backend.ts.

/** The header that identifies the calling agent in a request to `ConclaveEntrypoint`. */
export const AGENT_NAME_HEADER = "conclave-own-agent";

/**
 * The placeholder host for the webhooks of agents in this Worker: `https://HOST/OBJECT_ID`. Names under `.invalid`
 * never resolve.
 */
const HOST = "conclave.invalid";

/** The HTTP status that makes the backend delete a webhook. */
const GONE = 410;

/**
 * Returns the Worker's bindings, extended to allow webhooks to its own agents and deliver them directly. The
 * result is not cached, because it would keep the values that `env` had at the time.
 * @param {{ CONCLAVE_PUSH_WEBHOOK_DOMAINS?: unknown }} env
 */
export function withLocalAgentWebhooks(env) {
  return {
    ...env,
    CONCLAVE_PUSH_WEBHOOK_DOMAINS: appendLocalAgentHost(env.CONCLAVE_PUSH_WEBHOOK_DOMAINS ?? ""),
    // `postPush` in edge/js/outgoing_connections.js sends through this binding.
    ConclavePublicNetwork: {
      fetch: (/** @type {string} */ url, /** @type {RequestInit} */ init) =>
        new URL(url).hostname === HOST ? deliverWebhook(env, url, init) : fetch(url, init),
    },
  };
}

/**
 * Appends `HOST` to the list of allowed webhook domains. A non-string value is returned unchanged, so that the backend
 * reports it as invalid.
 */
function appendLocalAgentHost(/** @type {unknown} */ domains) {
  if (typeof domains !== "string") return domains;
  return domains === "" ? HOST : `${domains},${HOST}`;
}

/**
 * Delivers a webhook to the Durable Object whose id is the URL's path. Any caller can register such a webhook, so there
 * are three safeguards: object ids are unguessable, delivery uses a method that only agent objects have (never
 * `fetch`), and that method verifies the signature.
 * @param {object} env @param {string} url @param {RequestInit} init
 */
async function deliverWebhook(env, url, { method, headers, body }) {
  const object = findDurableObjectById(env, new URL(url).pathname.slice(1));
  const status = object ? await object.conclaveWebhook(new Request(url, { method, headers, body })) : GONE;
  return new Response(null, { status });
}

/** @returns {{ conclaveWebhook(request: Request): Promise<number> } | undefined} */
function findDurableObjectById(/** @type {object} */ env, /** @type {string} */ id) {
  // Detect namespaces by duck typing, because a wrapper may hide the class. The second check excludes service bindings,
  // which appear to have every method.
  const isNamespace = (/** @type {unknown} */ value) =>
    typeof Object(value).idFromString === "function" && Object(value).conclaveNoSuchMethod === undefined;
  for (const namespace of Object.values(env).filter(isNamespace)) {
    try {
      return namespace.get(namespace.idFromString(id));
    } catch {
      // Expected: `idFromString` throws if the id belongs to another namespace, so try the next one.
    }
  }
  return undefined;
}
