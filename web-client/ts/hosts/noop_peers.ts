/**
 * A no-op `PeerConnector` for stores that are never shared, such as a Durable Object's. Their endpoint still runs the
 * election in which browser tabs choose which of them runs the agent, and wins it immediately.
 */
import type { PeerConnector } from "./host.js";

const noop = (): void => undefined;

/** The `PeerConnector` implementation for a store that only one endpoint can access. Its lock is always available. */
export const NO_PEERS: PeerConnector = {
  channel: () => ({ postMessage: noop, close: noop }),
  acquireOwnership: async () => noop,
  markAlive: async () => noop,
  onTabLeft: noop,
  waitForDeadTabDetection: async () => undefined,
};
