/**
 * Two special-purpose ways to open an endpoint: on a Durable Object's own storage, and without ever creating an agent,
 * as a service worker must when it handles a push. Apps need neither, so they are not options of `Endpoint.open`.
 */
import { checkOpenOptions } from "./opening/open_options.js";
import { createDurableObjectHost } from "../hosts/durable_object/host.js";
import type { ObjectStorage } from "../hosts/durable_object/storage.js";
import { Endpoint, type OpenOptions } from "./endpoint.js";
import { HOST } from "../hosts/select_host.js";
import type { StoreOptions } from "./opening/store_maintenance.js";

/**
 * Opens an agent whose store is in a Durable Object's storage. `prefix` is prepended to the names of the store's
 * databases.
 */
export async function openInDurableObject(
  storage: ObjectStorage,
  options: OpenOptions,
  onError: (error: Error) => void,
  prefix: string,
): Promise<Endpoint> {
  const own = { sleeps: true, [HOST]: createDurableObjectHost(storage, onError, prefix) };
  return Endpoint.open({ ...options, ...own });
}

/**
 * Like `Endpoint.open`, but resolves with `undefined` if the agent does not exist yet, has moved elsewhere or has been
 * lost.
 */
export async function openExisting(options: OpenOptions, signal: AbortSignal): Promise<Endpoint | undefined> {
  // Check the options first, so that a misspelt option is not mistaken for a missing agent.
  checkOpenOptions(options);
  if (["create", "moved", "agent-lost"].includes(await Endpoint.inspect(options as StoreOptions))) return undefined;
  return Endpoint.open({ signal, ...options });
}
