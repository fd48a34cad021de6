import type { Databases, FileHost, Host, PlatformHost } from "./host.js";
/**
 * The key of an option that passes a {@link Host}, such as a Durable Object's. That host has one store, named `agent`. An opening
 * on it shares nothing with any other opening but the compiled module.
 */
export declare const HOST: unique symbol;
/** Called by the package's entry for Node, Bun and Deno. */
export declare function enableFiles(host: FileHost): void;
/** Whether this is the host of the page or process, and not a passed one. */
export declare const isPlatform: (host: Host) => host is PlatformHost;
/** The platform's host that has the store or database with this name. */
export declare const hostOf: (name: string) => Host;
/** The databases of all the platform's hosts, for the wasm instance that they share. */
export declare const databases: Databases;
/**
 * Returns the host that the options select, and the store if they name one.
 *
 * @throws {@link OpenError} `invalid-options`, or {@link StoreError} if no agent can be stored here.
 */
export declare function selectHost({
  store,
  storageName,
  [HOST]: passed,
}: {
  readonly store?: unknown;
  readonly storageName?: unknown;
  readonly [HOST]?: Host;
}): [Host, string] | [PlatformHost, undefined];
