/**
 * A `BroadcastChannel` takes each message through the browser's main process. But a store's owner is usually the page's own worker, and
 * those two have a `MessagePort`. This is the worker's end of that port, and the page's `TabClient` is the other.
 *
 * A port and a channel keep no order between them. So all that a worker says to its page takes the port, also what it says to every tab.
 * Otherwise "I am leaving" could overtake the last answers, and the page would drop them.
 */
import type { Channel, Peers } from "../hosts/host.js";

/** A message of the tabs' protocol on the port. Its kind names the channel that it would take between other tabs. */
export interface DirectMessage {
  readonly kind: "store-channel" | "tab-channel";
  readonly message: object;
}

/** The page's end of the port. */
export interface PageEnd {
  /** The page's name among the tabs. */
  readonly tab: string;
  receive(direct: DirectMessage, sendToWorker: Channel["postMessage"]): void;
}

/** Whether `tab` must skip a message of the store's channel, because it gets a copy on its port. */
export const isCopiedTo = (tab: string, data: unknown): boolean =>
  (data as { readonly copiedTo?: unknown } | null)?.copiedTo === tab;

/** Returns the `Peers` of a worker whose page is the tab `page`, at the other end of `port`. */
export function withDirectPort(peers: Peers, page: string, port: MessagePort): Peers {
  const send = (direct: DirectMessage): void => port.postMessage(direct);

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
    const listener = ({ data }: MessageEvent<DirectMessage>): void => {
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
