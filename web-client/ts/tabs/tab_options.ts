/**
 * Pages and workers both run the engine when they hold a store's lock, and must start it in the same way. This builds the options of their
 * `TabClient`, which itself knows nothing about opening an engine.
 */
import type { Host } from "../hosts/host.js";
import type { OpeningListener } from "../owner/early_reads.js";
import type { EndpointSettings } from "../owner/settings.js";
import { openLocalEndpoint } from "../owner/local_endpoint.js";
import type { Connection } from "../backend/transport/connection.js";
import type { TabOptions } from "./tab_client.js";

/** Only the tab's first opening has a page that waits for early reads. */
export const settingsFor = (settings: EndpointSettings, isTakeover: boolean): EndpointSettings =>
  isTakeover ? { ...settings, readsEarly: false } : settings;

/** The options of a tab that runs the endpoint itself, and not in a worker. */
export function tabOptions(
  host: Host,
  settings: EndpointSettings,
  connection: Connection,
  onOpening: OpeningListener | undefined,
): TabOptions {
  const { name, principalId, fingerprint, store, isShared } = settings;
  const run: TabOptions["run"] = (signal, isTakeover) =>
    openLocalEndpoint(host, settingsFor(settings, isTakeover), connection, onOpening, signal);
  return {
    host,
    store,
    agent: { name: principalId ?? name, registryKey: fingerprint },
    isShared,
    log: connection.log,
    run,
  };
}
