/**
 * Some stores are never shared, such as a Durable Object's. Their endpoint still runs the code by which browser tabs choose the one that
 * runs the agent. With these peers, it wins at once.
 */
import type { Peers } from "./host.js";

const nothing = (): void => undefined;

/** The peers of a store that only one endpoint can reach. Its lock is always free. */
export const NO_PEERS: Peers = {
  channel: () => ({ postMessage: nothing, close: nothing }),
  own: async () => nothing,
  enter: async () => nothing,
  onLeft: nothing,
  flush: async () => undefined,
};
