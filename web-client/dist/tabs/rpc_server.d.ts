import type { LocalEndpoint } from "../owner/local_endpoint.js";
import { type Post, type TabMessage } from "./protocol.js";
/** The server's end of the connection to one tab. */
export interface RpcSession {
  receive(message: TabMessage): void;
  /** Aborts the tab's requests and frees its subscription. */
  close(): void;
}
export declare class RpcServer {
  #private;
  constructor(endpoint: LocalEndpoint, epoch: string, flushLocks: () => Promise<unknown>);
  /** Starts a session with a tab. `post` sends to that tab. */
  accept(post: Post): RpcSession;
}
