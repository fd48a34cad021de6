/** Nobody can read a stored post until it has left its device. `Endpoint.settled` and a sign-out report such posts in the same way. */
import { ConclaveError } from "./errors.js";
import type { EndpointState } from "./events.js";
import type { Address } from "./types.js";

const NAMED_MAX = 3;

/** The conversations in which a stored post has not left. */
export function withUnsentPosts({ posts }: EndpointState): Address[] {
  return [...new Set(posts.filter(({ stage }) => stage === "recorded").map(({ address }) => address))];
}

/** `addresses` is empty if the post is not even stored. */
export function notLeft(addresses: readonly Address[]): ConclaveError {
  const to = addresses.slice(0, NAMED_MAX).join(" and to ") || "somebody";
  return new ConclaveError("delivery-pending", `a post to ${to} has not left this device yet`, { retryable: true });
}
