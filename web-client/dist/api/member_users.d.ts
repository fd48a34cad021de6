/** Finds the user ids for an export's header. A device's card has only the hash of its user's id. */
import type { EndpointClient } from "../tabs/endpoint_client.js";
import type { UserAddress } from "../types.js";
import type { Member } from "./certified.js";
/** Returns the ids, each once, and a sentence for each device whose user could not be found. */
export declare function usersOf(
  client: EndpointClient,
  members: Iterable<Member>,
  own: UserAddress | undefined,
  signal: AbortSignal | undefined,
): Promise<{
  users: string[];
  missing: string[];
}>;
