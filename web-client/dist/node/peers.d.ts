import type { Channel, Peers } from "../host/host.js";
export declare class ProcessPeers implements Peers {
  #private;
  constructor(file: string);
  channel(tab: string | undefined, onMessage: (message: unknown) => void): Channel;
  own(signal: AbortSignal, onCutOff: () => void): Promise<() => void>;
  enter(tab: string): Promise<() => void>;
  onLeft(tab: string, signal: AbortSignal, callback: () => void): void;
  flush(): Promise<unknown>;
}
