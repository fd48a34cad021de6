/**
 * Finds out which deployment answers at an address. Its identifier selects the store. Its Registry's key shows whether the store
 * really belongs to it. See `docs/decisions/0016-store-openings.md`.
 */
import { abortable } from "./abort.js";
import { callOnce } from "./backend/calls.js";
import { GET_CONFIGURATION } from "./backend/rpcs.js";
import type { EndpointClient } from "./endpoint_client.js";
import { OpenError } from "./errors.js";
import type { Host } from "./host/host.js";
import { baseAddress } from "./transport/address.js";
import { type CallOptions, Connection } from "./transport/connection.js";
import type { Credential } from "./transport/credential.js";
import type { HttpOptions } from "./transport/http_options.js";
import { isCredentialRefused, isRetryable } from "./transport/retry.js";
import { CallFailure } from "./transport/status.js";

const GET_SIGNER = "/conclave.registry.v1.RegistryService/GetSigner";

/** How long opening waits for an optional response before it continues offline. */
const OFFLINE_AFTER_MS = 2_000;

/** An identifier has no whitespace (CONF-002), so the parts of a store's name can not run into each other. */
const IDENTIFIER = /^\P{White_Space}{1,256}$/u;

/** A connection to `url`. Throws the {@link OpenError} `invalid-options` for a wrong argument. */
export function connectTo(url: string | URL, credential: Credential | undefined, http: HttpOptions): Connection {
  try {
    return new Connection(baseAddress(url), credential, http);
  } catch (cause) {
    throw new OpenError("invalid-options", (cause as Error).message, { cause });
  }
}

/**
 * Returns the identifier of the deployment at the connection's address. Falls back to the last identifier seen there.
 *
 * @throws {@link OpenError}, {@link StoreError}, or the signal's reason.
 */
export async function identify(host: Host, connection: Connection, signal?: AbortSignal): Promise<string> {
  const known = await abortable(host.recallIdentifier(connection.url), signal);
  if (known === undefined) return fetchIdentifier(connection, { signal });
  return fetchIdentifier(connection, { signal, timeoutMs: OFFLINE_AFTER_MS }).catch(() => {
    signal?.throwIfAborted();
    return known;
  });
}

/** Like {@link identify}, without the fallback. */
export async function fetchIdentifier(connection: Connection, options: CallOptions = {}): Promise<string> {
  try {
    const identifier = await askForIdentifier(connection, options);
    if (!IDENTIFIER.test(identifier)) throw new TypeError("the answer has no valid identifier");
    return identifier;
  } catch (thrown) {
    options.signal?.throwIfAborted();
    throw openError(connection, thrown);
  }
}

/**
 * Checks that the deployment at this tab's address is the store's deployment and accepts the credential. The store's
 * owner cannot check this, because it may use another address. An unreachable deployment passes, because endpoints can
 * open offline.
 *
 * @throws {@link OpenError}, or the failure that has ended the endpoint.
 */
export async function checkDeployment(connection: Connection, client: EndpointClient): Promise<void> {
  // Unlike `timeoutMs`, a signal also limits the wait for a credential.
  const deadline = new AbortController();
  const timer = setTimeout(() => deadline.abort(), OFFLINE_AFTER_MS);
  let key: string;
  try {
    key = await askForText(connection, GET_SIGNER, { signal: deadline.signal });
  } catch (thrown) {
    const error = openError(connection, thrown);
    if (error.code === "unauthenticated") throw error;
    return;
  } finally {
    clearTimeout(timer);
  }
  await client.request("checkRegistryKey", [key]);
}

/** Returns the identifier that the deployment publishes. Throws a {@link CallFailure}. */
export function askForIdentifier(connection: Connection, options: CallOptions = {}): Promise<string> {
  return askForText(connection, GET_CONFIGURATION.path, { isPublic: true, ...options });
}

/** Calls an RPC with an empty request, and returns field 1 of the response. */
async function askForText(connection: Connection, path: string, options: CallOptions): Promise<string> {
  const answer = await callOnce(connection, { path, request: { fields: {} }, response: { fields: { text: [1, "string"] } } }, {}, options);
  return (answer as { text: string }).text;
}

function openError({ url }: Connection, cause: unknown): OpenError {
  const end = cause instanceof CallFailure ? cause.end : undefined;
  const reason = cause instanceof Error ? cause.message : String(cause);
  if (end !== undefined && isRetryable(end)) {
    return new OpenError("network-unavailable", `the deployment at ${url} does not answer: ${reason}`, { cause, retryable: true });
  }
  if (end !== undefined && isCredentialRefused(end)) {
    return new OpenError("unauthenticated", `the deployment at ${url} refuses the credential: ${reason}`, { cause });
  }
  return new OpenError("decode-failed", `${url} does not answer like a deployment: ${reason}`, { cause });
}
