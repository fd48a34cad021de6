/**
 * A Durable Object needs an endpoint on its own storage, and a service worker must not create an agent because a push came. Apps need
 * neither, so these two ways to open an endpoint are not options of `Endpoint.open`.
 */
import { checkOpenOptions } from "./opening/open_options.js";
import { refuseOlderTables } from "../hosts/durable_object/database.js";
import { objectHost } from "../hosts/durable_object/host.js";
import type { ObjectStorage } from "../hosts/durable_object/storage.js";
import { Endpoint, type OpenOptions } from "./endpoint.js";
import { HOST } from "../hosts/select.js";
import type { StoreOptions } from "./opening/store.js";

/** Opens an agent whose store is in a Durable Object's storage. The names of its databases begin with `prefix`. */
export async function openInObject(
  storage: ObjectStorage,
  options: OpenOptions,
  onError: (error: Error) => void,
  prefix: string,
): Promise<Endpoint> {
  refuseOlderTables(storage);
  const own = { sleeps: true, [HOST]: objectHost(storage, onError, prefix) };
  return Endpoint.open({ ...options, ...own });
}

/** Like `Endpoint.open`, but resolves with `undefined` where that would create a new agent, or find that it has gone. */
export async function openExisting(options: OpenOptions, signal: AbortSignal): Promise<Endpoint | undefined> {
  // A mistaken option must not pass for a missing agent.
  checkOpenOptions(options);
  if (["create", "moved", "agent-lost"].includes(await Endpoint.inspect(options as StoreOptions))) return undefined;
  return Endpoint.open({ signal, ...options });
}
