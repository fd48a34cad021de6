/** The deployment serves no call of a retired device, so a post that has not left by then is lost. This file waits for such posts. */
import type { Endpoint } from "../../endpoint/index.js";
import { membersOf } from "../../rules/conversations/address.js";
import type { Member } from "../../rules/conversations/membership.js";
import { ConclaveError } from "../../rules/errors.js";
import type { Address, AgentAddress } from "../../rules/types.js";
import { abortable } from "../../rules/util/abort.js";
import { findEnding } from "../conversations/roster.js";
import { Directory } from "../users/directory.js";

const WAIT_MS = 10_000;
const POLL_MS = 50;

/** It goes by the stored device lists, and makes no lookup. */
async function hasEnded(endpoint: Endpoint, address: Address): Promise<boolean> {
  const memberOf = async (agent: AgentAddress): Promise<Member> => {
    const retired = await Directory.of(endpoint).findRetired(agent);
    return { agent, user: retired?.user, device: retired ? "retired" : "ok" };
  };
  const members = await Promise.all(membersOf(address, endpoint.address).map(memberOf));
  return (await findEnding(endpoint, address, members)) !== undefined;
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
    new ConclaveError("delivery-pending", `a post to ${unsent()?.address ?? "somebody"} has not left this device yet`, {
      retryable: true,
    });
  await endpoint.clock.withDeadline({ ms: WAIT_MS, late }, outer, async (signal) => {
    await abortable(endpoint.flushParts(), signal);
    for (let post = unsent(); post !== undefined; post = unsent()) {
      if (await hasEnded(endpoint, post.address)) ended.add(post.address);
      else await endpoint.clock.sleepOrThrow(POLL_MS, signal);
    }
  });
}
