/**
 * Builds the `TabClient` options that pages and workers share. Both run the engine when they hold the store's lock and
 * must start it the same way, and `TabClient` itself knows nothing about opening an engine.
 */
import type { StorageHost } from "../hosts/host.js";
import type { OpeningListener } from "../owner/early_read_server.js";
import type { EndpointSettings } from "../owner/settings.js";
import { openStoreServices } from "../services/store_services.js";
import type { Connection } from "../backend/transport/connection.js";
import type { TabOptions } from "./tab_client.js";

/**
 * Returns the settings for opening the engine. When the tab takes over from another store owner, early reads (those
 * made before the engine runs) are disabled, because a page waits for them only when it first opens the store.
 */
export const engineSettingsFor = (settings: EndpointSettings, isTakeover: boolean): EndpointSettings =>
  isTakeover ? { ...settings, readsEarly: false } : settings;

/** Returns the options for a tab that runs the endpoint in its own context instead of starting a worker. */
export function inProcessTabOptions(
  host: StorageHost,
  settings: EndpointSettings,
  connection: Connection,
  onOpening: OpeningListener | undefined,
): TabOptions {
  const { name, principalId, fingerprint, store, isShared, asksAboutNewDevices } = settings;
  const run: TabOptions["run"] = (signal, isTakeover) => {
    const guarded = connection.withGuard(() => host.confirmOwnership?.(store));
    return openStoreServices(host, engineSettingsFor(settings, isTakeover), guarded, onOpening, signal);
  };
  return {
    host,
    store,
    agent: { name: principalId ?? name, registryKey: fingerprint },
    isShared,
    asksAboutNewDevices,
    log: connection.log,
    run,
  };
}
