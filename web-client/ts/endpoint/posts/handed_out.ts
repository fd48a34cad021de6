/** Remembers the last post that `messages()` or `ask` gave to the app, for the context of the app's next question. */
import type { Address } from "../../rules/types.js";

const byEndpoint = new WeakMap<object, Map<Address, string>>();

/**
 * The `hash` of that post, for each conversation of this tab's endpoint. The callers have an endpoint, a Proxy around it, or only its
 * client. So the key is the promise `closed`, which is the same object in all three.
 *
 * @internal
 */
export function handedOut({ closed }: { readonly closed: Promise<unknown> }): Map<Address, string> {
  const hashes = byEndpoint.get(closed) ?? new Map<Address, string>();
  byEndpoint.set(closed, hashes);
  return hashes;
}
