import { Deferred } from "../util/deferred.js";
import type { Watcher } from "./endpoint_client.js";
import { type Post, type TabMessage } from "./protocol.js";
/** The rejection of a request whose owner went away. The request should be sent to the next owner. */
export declare const DISCONNECTED: unique symbol;
export declare class RpcClient {
  #private;
  /** Names the owner's period of ownership. */
  readonly epoch: string;
  readonly disconnected: Deferred<void>;
  constructor(epoch: string, post: Post);
  /** Rejects with {@link DISCONNECTED} if the owner goes away before it responds. */
  request(operation: string, args: readonly unknown[], signal?: AbortSignal): Promise<unknown>;
  /** Returns a function that stops watching. */
  watch(watcher: Watcher): () => void;
  /** Handles a message from the owner. */
  receive(message: TabMessage): void;
  /** Call this when the owner is gone, or when this tab leaves it. */
  disconnect(): void;
}
