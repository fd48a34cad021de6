/** Sends a post without waiting for its certificate, which may take days because a person must come back to sign. */
import type { Endpoint } from "../endpoint.js";
import type { Address, Content } from "../types.js";
import type { KeyedPost } from "./sending.js";
/**
 * Like `Endpoint.sendOnce`, but resolves when the store has a post under `key`. That may be an earlier post with another content.
 *
 * @throws the errors of `sendOnce`, if the key has no post.
 */
export declare function record(
  endpoint: Endpoint,
  to: Address,
  key: string,
  content: string | Content,
  signal: AbortSignal,
): Promise<KeyedPost>;
