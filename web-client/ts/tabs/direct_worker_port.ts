/**
 * A shortcut between a page and its own worker. A `BroadcastChannel` routes every message through the browser's main
 * process, but the store owner is usually the page's own worker, which already has a `MessagePort` to the page. This
 * file is the worker's end of that port, and the page's `TabClient` is the other.
 *
 * There is no ordering between a port and a channel, so everything that the worker sends to its page uses the port,
 * including broadcasts to all tabs. Otherwise a "leaving" announcement could overtake the final responses, and the page
 * would drop them.
 */
import type { Channel, PeerConnector } from "../hosts/host.js";

/**
 * A tab protocol message sent over the port between a page and its worker. `kind` identifies the channel that would
 * carry it between other tabs.
 */
export interface DirectPortMessage {
  readonly kind: "store-channel" | "tab-channel";
  readonly message: object;
}

/** The page's end of the port to its worker. */
export interface PagePort {
  /** The page's tab id. */
  readonly tab: string;
  receive(direct: DirectPortMessage, sendToWorker: Channel["postMessage"]): void;
}

/**
 * Returns whether `tab` should ignore a message on the store's channel because it also receives a copy over its
 * worker's port.
 */
export const isAlsoSentByPort = (tab: string, data: unknown): boolean =>
  (data as { readonly copiedTo?: unknown } | null)?.copiedTo === tab;

/** Wraps a worker's `PeerConnector` so that messages to and from its own page, the tab `page`, use `port`. */
export function withDirectPort(peers: PeerConnector, page: string, port: MessagePort): PeerConnector {
  const send = (direct: DirectPortMessage): void => port.postMessage(direct);

  const storeChannel = (onMessage: (message: unknown) => void): Channel => {
    const others = peers.channel(undefined, onMessage);
    return {
      postMessage(message) {
        others.postMessage({ ...message, copiedTo: page });
        send({ kind: "store-channel", message });
      },
      close: () => others.close(),
    };
  };

  const pageChannel = (onMessage: (message: unknown) => void): Channel => {
    const listener = ({ data }: MessageEvent<DirectPortMessage>): void => {
      if (data.kind === "tab-channel") onMessage(data.message);
    };
    port.addEventListener("message", listener);
    return {
      postMessage: (message) => send({ kind: "tab-channel", message }),
      close: () => port.removeEventListener("message", listener),
    };
  };

  return {
    ...peers,
    channel(tab, onMessage) {
      if (tab === undefined) return storeChannel(onMessage);
      return tab === page ? pageChannel(onMessage) : peers.channel(tab, onMessage);
    },
  };
}
