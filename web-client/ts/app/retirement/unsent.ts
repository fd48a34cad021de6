/** The deployment serves no call of a retired device, so a post that has not left by then is lost. This file waits for such posts. */
import type { Endpoint } from "../../endpoint/index.js";
import { membersOf } from "../../rules/conversations/address.js";
import { lacksQuorum } from "../../rules/conversations/membership.js";
import { ConclaveError } from "../../rules/errors.js";
import type { Address } from "../../rules/types.js";
import { lengthOf } from "../conversations/page_cache.js";
import { Directory } from "../users/directory.js";

const WAIT_MS = 10_000;
const POLL_MS = 50;

/** Whether the stored device lists show that no post can be certified again. */
async function hasEnded(endpoint: Endpoint, address: Address): Promise<boolean> {
  const members = membersOf(address, endpoint.address);
  const found = await Promise.all(members.map((agent) => Directory.of(endpoint).findRetired(agent)));
  const retired = found.filter((device) => device !== undefined).length;
  return retired > 0 && lacksQuorum(members.length, retired, await lengthOf(endpoint, address));
}

/**
 * Resolves when every stored post of this agent has left, except in conversations that have ended.
 *
 * @throws `delivery-pending` after 10 seconds, or the signal's reason.
 */
export async function untilPostsHaveLeft(endpoint: Endpoint, outer: AbortSignal | undefined): Promise<void> {
  const ended = new Set<Address>();
  const unsent = () => endpoint.state.posts.find(({ stage, address }) => stage === "recorded" && !ended.has(address));
  const late = () =>
    new ConclaveError("delivery-pending", `a post to ${unsent()?.address} has not left this device yet`, {
      retryable: true,
    });
  await endpoint.clock.withDeadline({ ms: WAIT_MS, late }, outer, async (signal) => {
    for (let post = unsent(); post !== undefined; post = unsent()) {
      if (await hasEnded(endpoint, post.address)) ended.add(post.address);
      else await endpoint.clock.sleepOrThrow(POLL_MS, signal);
    }
  });
}
