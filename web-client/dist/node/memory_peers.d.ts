import type { Channel, Peers } from "../host/host.js";
export declare class MemoryPeers implements Peers {
  #private;
  channel(tab: string | undefined, onMessage: (message: unknown) => void): Channel;
  own(signal: AbortSignal): Promise<() => void>;
  /** Like `own`, but resolves with `undefined` if the lock is still taken after `waitMs`. */
  ownWithin(waitMs: number): Promise<(() => void) | undefined>;
  enter(): Promise<() => void>;
  onLeft(): void;
  flush(): Promise<unknown>;
}
