/** Remembers the last post that `messages()` or `ask` gave to the app, for the context of the app's next question. */
import type { EndpointClient } from "../tabs/endpoint_client.js";
import type { Address } from "../types.js";

const byClient = new WeakMap<EndpointClient, Map<Address, string>>();

/**
 * The `hash` of that post, for each conversation of this tab's endpoint.
 *
 * @internal
 */
export function handedOut(client: EndpointClient): Map<Address, string> {
  const hashes = byClient.get(client) ?? new Map<Address, string>();
  byClient.set(client, hashes);
  return hashes;
}
