/**
 * An address does not identify a deployment: one can have several addresses, and another can take its place. So when an endpoint opens,
 * this finds out which deployment answers. Its identifier selects the store. The key of its Registry, the service that signs agents' names,
 * shows whether the store really belongs to it. Start at `chooseStore`; see `docs/decisions/0016-store-openings.md`.
 */
import { errorFields } from "../rules/log/line.js";
import { settlementOf } from "../rules/util/settlement.js";
import { callOnce, rpcOf } from "../backend/calls.js";
import { ConclaveError } from "../rules/errors.js";
import type { PlatformHost } from "../hosts/host.js";
import { withDeadline } from "../time/timer.js";
import { baseAddress } from "../backend/transport/address.js";
import { type UnaryOptions, Connection } from "../backend/transport/connection.js";
import type { Credential } from "../backend/transport/credential.js";
import type { HttpOptions } from "../backend/transport/http_options.js";
import { ConfigurationService, RegistryService } from "../backend/transport/protobuf.js";
import { credentialCodeOf, isRetryable } from "../backend/transport/retry.js";
import { CallFailure, explain, unexpectedEnd } from "../backend/transport/status.js";
import { textOf } from "../backend/transport/wire.js";
import { abortable } from "../rules/util/abort.js";
import { describeError } from "../rules/util/foreign_error.js";

const GET_SIGNER = rpcOf(RegistryService.method.getSigner, ({ publicJwk }) => textOf(publicJwk));
const GET_IDENTIFIER = rpcOf(ConfigurationService.method.getConfiguration, ({ identifier }) => identifier);

/** How long opening waits for an optional response before it continues offline. */
export const OFFLINE_AFTER_MS = 2_000;

/** An identifier has no whitespace (CONF-002), so the parts of a store's name can not run into each other. */
const IDENTIFIER = /^\P{White_Space}{1,256}$/u;

/** A connection to `url`. Throws the {@link ConclaveError} `invalid-options` for a wrong argument. */
export function connectTo(url: string | URL, credential: Credential | undefined, http: HttpOptions): Connection {
  try {
    return new Connection(baseAddress(url), credential, http);
  } catch (cause) {
    throw new ConclaveError("invalid-options", describeError(cause), { cause });
  }
}

/**
 * Returns the identifier of the deployment at the connection's address. Falls back to the last identifier seen there.
 *
 * @throws {@link ConclaveError}, or the signal's reason.
 */
export async function identify(host: PlatformHost, connection: Connection, signal?: AbortSignal): Promise<string> {
  const known = await abortable(host.recallIdentifier(connection.url), signal);
  if (known === undefined) return fetchIdentifier(connection, { signal });
  return fetchIdentifier(connection, { signal, timeoutMs: OFFLINE_AFTER_MS }).catch((error: unknown) => {
    signal?.throwIfAborted();
    connection.log.info("opening offline", errorFields(error));
    return known;
  });
}

/** The form in which a store records an address. Both names of this machine are one address. */
export const storedAddress = (url: string): string =>
  url.replace(/^(https?:\/\/)localhost(?=[:/]|$)/, (_, scheme: string) => `${scheme}127.0.0.1`);

/** The store that `open` uses. */
export interface StoreChoice {
  readonly store: string;
  /** The result of {@link askForRegistryKey}, if that call has begun. */
  readonly registryKey?: Promise<string | undefined>;
  /** Records which deployment the store belongs to. Call it when the store has opened. */
  remember?(): Promise<unknown>;
}

/** Finds an agent's default store. Waits for the deployment's identifier only if the agent may exist already. */
export async function chooseStore(
  host: PlatformHost,
  connection: Connection,
  name: string,
  signal?: AbortSignal,
): Promise<StoreChoice> {
  const { url, log } = connection;
  const remember = async (key: string, identifier: string) => {
    const onFailure = log.onFailure("preparing for an offline opening");
    if ((await host.recallIdentifier(key).catch(onFailure)) !== identifier)
      await host.rememberIdentifier(key, identifier).catch(onFailure);
    return identifier;
  };
  const first = await host.firstStore?.(url, name);
  if (first !== undefined) {
    // Without an answer, the next `open` finds the store by its address.
    const answer = fetchIdentifier(connection, { signal })
      .then((identifier) => remember(url, identifier))
      .catch(log.onFailure("identifying the deployment"));
    return { store: first, remember: () => answer.then((identifier) => identifier && remember(first, identifier)) };
  }
  const registryKey = askForRegistryKey(connection);
  // Opening may fail before it looks at the answer.
  void settlementOf(registryKey);
  const identifier = await identify(host, connection, signal);
  const store = await host.defaultStore(identifier, url, name);
  return {
    store,
    registryKey,
    remember: () => remember(url, identifier).then(() => host.firstStore && remember(store, identifier)),
  };
}

/** Like {@link identify}, without the fallback. */
export async function fetchIdentifier(connection: Connection, options: UnaryOptions = {}): Promise<string> {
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
 * Returns the Registry's key at this tab's address, or `undefined` if it is unreachable: endpoints can open offline.
 *
 * @throws {@link ConclaveError} `unauthenticated`.
 */
export async function askForRegistryKey(connection: Connection): Promise<string | undefined> {
  // Unlike `timeoutMs`, a signal also limits the wait for a credential.
  try {
    return await withDeadline({ ms: OFFLINE_AFTER_MS }, undefined, (signal) =>
      callOnce(connection, GET_SIGNER, {}, { signal }),
    );
  } catch (thrown) {
    const error = openError(connection, thrown);
    if (error.code === "unauthenticated") throw error;
    return undefined;
  }
}

/** Returns the identifier that the deployment publishes. Throws a {@link CallFailure}. */
export function askForIdentifier(connection: Connection, options: UnaryOptions = {}): Promise<string> {
  return callOnce(connection, GET_IDENTIFIER, {}, { isPublic: true, ...options });
}

/** Converts the failure of a call during opening. */
export function openError({ url }: Connection, cause: unknown): ConclaveError {
  const end = unexpectedEnd(cause);
  const code = credentialCodeOf(end);
  const reason = explain(end);
  const retryable = cause instanceof CallFailure && isRetryable(end);
  if (code !== undefined) return new ConclaveError(code, `a call to ${url} failed: ${reason}`, { cause, retryable });
  return retryable
    ? new ConclaveError("network-unavailable", `the deployment at ${url} does not answer: ${reason}`, {
        cause,
        retryable,
      })
    : new ConclaveError("unknown", `${url} does not answer like a deployment: ${reason}`, { cause });
}
