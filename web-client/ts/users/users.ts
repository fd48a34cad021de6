/** Constructs the objects with which the store owner finds out who is behind a device or a post. */
import type { OwnedStore } from "../store/owned_store.js";
import { AgentSuspensions } from "./agent_suspensions.js";
import { AuthorChecker } from "./author_checker.js";
import { DeviceDirectory } from "./device_directory.js";
import { ValueCache } from "./key_value_cache.js";
import type { UserRegistry } from "./user_registry.js";

export interface Users {
  readonly directory: DeviceDirectory;
  readonly suspensions: AgentSuspensions;
  readonly checker: AuthorChecker;
}

/** `requiresAcceptance` is whether a user's new devices must be accepted by the app (`newDevices: "ask"`). */
export function createUsers(store: OwnedStore, registry: UserRegistry, requiresAcceptance: boolean): Users {
  const cache = new ValueCache(store);
  const directory = new DeviceDirectory(store, registry, cache, requiresAcceptance);
  const suspensions = new AgentSuspensions(store, registry, directory.lookups);
  return { directory, suspensions, checker: new AuthorChecker(store, directory, suspensions, cache) };
}
