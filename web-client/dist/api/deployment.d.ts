import { OpenError } from "../errors.js";
import type { PlatformHost } from "../host/host.js";
import { type CallOptions, Connection } from "../transport/connection.js";
import type { Credential } from "../transport/credential.js";
import type { HttpOptions } from "../transport/http_options.js";
/** How long opening waits for an optional response before it continues offline. */
export declare const OFFLINE_AFTER_MS = 2000;
/** A connection to `url`. Throws the {@link OpenError} `invalid-options` for a wrong argument. */
export declare function connectTo(url: string | URL, credential: Credential | undefined, http: HttpOptions): Connection;
/**
 * Returns the identifier of the deployment at the connection's address. Falls back to the last identifier seen there.
 *
 * @throws {@link OpenError}, {@link StoreError}, or the signal's reason.
 */
export declare function identify(host: PlatformHost, connection: Connection, signal?: AbortSignal): Promise<string>;
/** The form in which a store records an address. Both names of this machine are one address. */
export declare const storedAddress: (url: string) => string;
/** The store that `open` uses. */
export interface StoreChoice {
  readonly store: string;
  /** The result of {@link askForRegistryKey}, if that call has begun. */
  readonly registryKey?: Promise<string | undefined>;
  /** Records which deployment the store belongs to. Call it when the store has opened. */
  remember?(): Promise<unknown>;
}
/** Finds an agent's default store. Waits for the deployment's identifier only if the agent may exist already. */
export declare function chooseStore(
  host: PlatformHost,
  connection: Connection,
  name: string,
  signal?: AbortSignal,
): Promise<StoreChoice>;
/** Like {@link identify}, without the fallback. */
export declare function fetchIdentifier(connection: Connection, options?: CallOptions): Promise<string>;
/**
 * Returns the Registry's key at this tab's address, or `undefined` if it is unreachable: endpoints can open offline.
 *
 * @throws {@link OpenError} `unauthenticated`.
 */
export declare function askForRegistryKey(connection: Connection): Promise<string | undefined>;
/** Returns the identifier that the deployment publishes. Throws a {@link CallFailure}. */
export declare function askForIdentifier(connection: Connection, options?: CallOptions): Promise<string>;
/** Converts the failure of a call during opening. */
export declare function openError({ url }: Connection, cause: unknown): OpenError;
