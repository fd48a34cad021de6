import { type Ended } from "./request_errors.js";
import { type RpcClient } from "./rpc_client.js";
export declare class RequestQueue {
  #private;
  /** Sends a request to the owner, and again to each next owner until one answers. */
  request(operation: string, args: readonly unknown[], signal?: AbortSignal): Promise<unknown>;
  /** Sends every unanswered request to a new owner. */
  connect(rpc: RpcClient): void;
  /** Holds new requests back until the next {@link connect}. */
  disconnect(): void;
  /** Fails every unanswered and every later request. The `RpcClient` must be disconnected already. */
  end(ended: Ended): void;
}
