/**
 * Identifies the deployment behind an address when an endpoint opens. The address alone is not enough: a deployment can
 * have several addresses, and a different deployment can take over an address. The deployment's identifier selects the
 * store, and the key of its Registry (the service that signs agents' names) verifies that the store really belongs to
 * that deployment. Start at `chooseStore`; see `docs/decisions/0016-store-migrations.md`.
 */
import { errorFields } from "../rules/log/line.js";
import { whenSettled } from "../rules/util/when_settled.js";
import { callOnce, defineRpc } from "../backend/calls.js";
import { ConclaveError } from "../rules/errors.js";
import type { PlatformStorageHost } from "../hosts/host.js";
import { withDeadline } from "../time/timer.js";
import { normalizeBaseUrl } from "../backend/transport/base_url.js";
import { type UnaryOptions, Connection } from "../backend/transport/connection.js";
import type { Credential } from "../backend/transport/credential.js";
import type { HttpOptions } from "../backend/transport/http_options.js";
import { ConfigurationService, RegistryService } from "../backend/transport/protobuf.js";
import { credentialErrorCode, isRetryable } from "../backend/transport/retry.js";
import { CallFailure, formatStatusWithAdvice, statusFromThrown } from "../backend/transport/status.js";
import { decodeUtf8 } from "../backend/transport/wire.js";
import { abortable } from "../rules/util/abort.js";
import { describeError } from "../rules/util/foreign_error.js";
import { findPageRejection } from "./page_rejection.js";

const GET_SIGNER = defineRpc(RegistryService.method.getSigner, ({ publicJwk }) => decodeUtf8(publicJwk));
const GET_IDENTIFIER = defineRpc(ConfigurationService.method.getConfiguration, ({ identifier }) => identifier);

/** How long opening waits for an optional response before it continues offline. */
export const OFFLINE_AFTER_MS = 2_000;

/**
 * Matches a valid deployment identifier. Identifiers contain no whitespace (CONF-002), which keeps the parts of a
 * store's name unambiguous.
 */
const IDENTIFIER = /^\P{White_Space}{1,256}$/u;

/**
 * Creates a connection to `url`. Throws a {@link ConclaveError} with the code `invalid-options` if an argument is
 * invalid.
 */
export function connectTo(url: string | URL, credential: Credential | undefined, http: HttpOptions): Connection {
  try {
    return new Connection(normalizeBaseUrl(url), credential, http);
  } catch (cause) {
    throw new ConclaveError("invalid-options", describeError(cause), { cause });
  }
}

/**
 * Returns the identifier of the deployment at the connection's address. Falls back to the last identifier seen there.
 *
 * @throws {@link ConclaveError}, or the signal's reason.
 */
export async function resolveIdentifier(
  host: PlatformStorageHost,
  connection: Connection,
  signal?: AbortSignal,
): Promise<string> {
  const known = await abortable(host.loadIdentifier(connection.url), signal);
  if (known === undefined) return fetchIdentifier(connection, { signal });
  return fetchIdentifier(connection, { signal, timeoutMs: OFFLINE_AFTER_MS }).catch((error: unknown) => {
    signal?.throwIfAborted();
    connection.log.info("opening offline", errorFields(error));
    return known;
  });
}

/**
 * Normalises a deployment's URL to the form that a store records, in which `localhost` and `127.0.0.1` are the same
 * address.
 */
export const normalizeDeploymentUrl = (url: string): string =>
  url.replace(/^(https?:\/\/)localhost(?=[:/]|$)/, (_, scheme: string) => `${scheme}127.0.0.1`);

/** The store that `Endpoint.open` has selected. */
export interface StoreChoice {
  readonly store: string;
  /** The result of {@link fetchRegistryKey}, if that request has already been started. */
  readonly registryKey?: Promise<string | undefined>;
  /** Records which deployment the store belongs to. Call it once the store has opened. */
  recordDeployment?(): Promise<unknown>;
}

/** Selects an agent's default store. Waits for the deployment's identifier only if the agent may already exist. */
export async function chooseStore(
  host: PlatformStorageHost,
  connection: Connection,
  name: string,
  signal?: AbortSignal,
): Promise<StoreChoice> {
  const { url, log } = connection;
  const remember = async (key: string, identifier: string) => {
    const onFailure = log.failureHandler("preparing for offline use");
    if ((await host.loadIdentifier(key).catch(onFailure)) !== identifier)
      await host.saveIdentifier(key, identifier).catch(onFailure);
    return identifier;
  };
  const first = await host.defaultStoreIfFirstUse?.(url, name);
  if (first !== undefined) {
    // Fetch the identifier in the background. If that fails, the next `open` finds the store by the deployment's
    // address.
    const pendingIdentifier = fetchIdentifier(connection, { signal })
      .then((identifier) => remember(url, identifier))
      .catch(log.failureHandler("identifying the deployment"));
    return {
      store: first,
      recordDeployment: () => pendingIdentifier.then((identifier) => identifier && remember(first, identifier)),
    };
  }
  const registryKey = fetchRegistryKey(connection);
  // Prevent an unhandled rejection, because opening may fail before `registryKey` is awaited.
  void whenSettled(registryKey);
  const identifier = await resolveIdentifier(host, connection, signal);
  const store = await host.defaultStore(identifier, url, name);
  return {
    store,
    registryKey,
    recordDeployment: () =>
      remember(url, identifier).then(() => host.defaultStoreIfFirstUse && remember(store, identifier)),
  };
}

/**
 * Fetches and validates the deployment's identifier. Unlike {@link resolveIdentifier}, does not fall back to the last
 * known identifier.
 */
export async function fetchIdentifier(connection: Connection, options: UnaryOptions = {}): Promise<string> {
  try {
    const identifier = await fetchRawIdentifier(connection, options);
    if (!IDENTIFIER.test(identifier)) throw new TypeError("the response has no valid identifier");
    return identifier;
  } catch (thrown) {
    options.signal?.throwIfAborted();
    throw toOpenError(connection, thrown);
  }
}

/**
 * Fetches the Registry's public key through this tab's connection. Returns `undefined` if the Registry is unreachable,
 * so that an endpoint can open offline.
 *
 * @throws {@link ConclaveError} if the deployment rejects the credential or the page.
 */
export async function fetchRegistryKey(connection: Connection): Promise<string | undefined> {
  // Use a signal instead of `timeoutMs`, because a signal also limits the wait for a credential.
  try {
    return await withDeadline({ ms: OFFLINE_AFTER_MS }, undefined, (signal) =>
      callOnce(connection, GET_SIGNER, {}, { signal }),
    );
  } catch (thrown) {
    const error = toOpenError(connection, thrown);
    if (error.code === "unauthenticated" || findPageRejection(error, connection.url)) throw error;
    return undefined;
  }
}

/**
 * Requests the identifier that the deployment publishes, without validating it. Rejects with a {@link CallFailure} if
 * the call fails.
 */
export function fetchRawIdentifier(connection: Connection, options: UnaryOptions = {}): Promise<string> {
  return callOnce(connection, GET_IDENTIFIER, {}, { isPublic: true, ...options });
}

/** Converts the failure of a call made while opening an endpoint into a `ConclaveError`. */
export function toOpenError({ url }: Connection, cause: unknown): ConclaveError {
  const end = statusFromThrown(cause);
  const code = credentialErrorCode(end);
  const reason = formatStatusWithAdvice(end);
  const retryable = cause instanceof CallFailure && isRetryable(end);
  if (code !== undefined) return new ConclaveError(code, `a call to ${url} failed: ${reason}`, { cause, retryable });
  return retryable
    ? new ConclaveError("network-unavailable", `the deployment at ${url} is not responding: ${reason}`, {
        cause,
        retryable,
      })
    : new ConclaveError("unknown", `${url} does not look like a deployment: ${reason}`, { cause });
}
