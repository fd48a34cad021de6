/** Applies the endpoint's blocks to threads. `Overview.blockedIn` has the same rule for a snapshot. */
import type { Endpoint } from "../../endpoint/index.js";
import type { StoredThread } from "../../rules/messages/stored.js";
import { Directory, isLookupFailure } from "../users/directory.js";

/**
 * Whether a thread has a blocked member, and the own user has not written in it. It does not matter who has sent the first message, because
 * a blocked member can make a program do that.
 */
export async function isBlocked(
  endpoint: Endpoint,
  { name, invitedBy }: Pick<StoredThread, "name" | "invitedBy">,
): Promise<boolean> {
  const unlessUnanswered = (thrown: unknown) => (isLookupFailure(thrown) ? undefined : Promise.reject(thrown));
  for (const { agent, standing } of invitedBy === undefined ? [] : await endpoint.contacts()) {
    if (standing !== "blocked") continue;
    if (agent === invitedBy) return true;
    if (name.members.includes((await Directory.of(endpoint).userOf(agent).catch(unlessUnanswered)) ?? agent))
      return true;
  }
  return false;
}
