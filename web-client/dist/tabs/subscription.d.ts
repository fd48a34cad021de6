import type { RawDelivery, Subscription } from "./endpoint_client.js";
import { type RpcClient } from "./rpc_client.js";
export declare class TabSubscription implements Subscription {
  #private;
  /** `connected` gives the current connection to an owner, or the next one; `free` is called when the subscription has ended. */
  constructor(connected: () => Promise<RpcClient>, free: () => void, rank?: number);
  next(): Promise<RawDelivery | undefined>;
  cancel(): Promise<void>;
  /** Call this when the acknowledgment of a token is stored. */
  forget(token: string): void;
}
