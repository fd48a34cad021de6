/**
 * Decides what leaving would cost. Nobody can read a stored post until it has left its device, so `Endpoint.settled` and a sign-out report
 * such posts. A post can wait for an absent member indefinitely, so each of the two reports it only once (decision 0088).
 */
import { ConclaveError } from "./errors.js";
import type { EndpointState, PostEvent } from "./events.js";
import type { Address, AgentAddress } from "./types.js";

const NAMED_MAX = 3;

/** The key in `Endpoint.values` of the post ids that `Endpoint.settled` has reported. */
export const REPORTED_BY_SETTLED = "conversations/unsent/settled";
/** The same for a sign-out. It has its own key because an app may call `settled` without showing its error to the user. */
export const REPORTED_BY_SIGN_OUT = "conversations/unsent/sign-out";

/** A recovering conversation publishes no post or signature until enough other members have answered. */
const isRecovering = ({ conversations }: EndpointState, post: PostEvent): boolean =>
  conversations.some(({ address }) => address === post.address);

/**
 * Whether this device still has to publish something before the others can certify a post. That includes its own posts in a recovering
 * conversation, even if they were proposed before, because only their author can propose them again after a re-anchor.
 */
const isUnsent = (state: EndpointState, own: AgentAddress, post: PostEvent): boolean =>
  post.author === own && (post.stage === "recorded" || post.isSigning || isRecovering(state, post));

/** Returns the id of the newest unsent post of each conversation. Posts leave in order, so that post stands for those before it. */
export function newestUnsent(state: EndpointState, own: AgentAddress): Map<Address, string> {
  const unsent = state.posts.filter((post) => isUnsent(state, own, post));
  return new Map(unsent.map(({ address, postId }) => [address, postId]));
}

/** Returns the conversations with an unsent post whose id is not among `reported`. */
export function withUnsentPosts(state: EndpointState, own: AgentAddress, reported: readonly string[] = []): Address[] {
  return [...newestUnsent(state, own)].flatMap(([address, postId]) => (reported.includes(postId) ? [] : address));
}

/** Whether leaving now would stop a conversation, and staying for another round trip or two would prevent that. */
export function isAboutToSign(state: EndpointState): boolean {
  return (
    state.connection.state === "online" && state.posts.some((post) => post.isSigning && !isRecovering(state, post))
  );
}

function describe(addresses: readonly Address[]): string {
  const named = addresses.slice(0, NAMED_MAX).join(" and to ") || "somebody";
  return `a post to ${named}${addresses.length > NAMED_MAX ? " and to others" : ""}`;
}

/** The error for a post that is still on its way. `addresses` is empty if the post is not even stored. */
export function notLeft(addresses: readonly Address[]): ConclaveError {
  return new ConclaveError("delivery-pending", `${describe(addresses)} has not left this device yet`, {
    retryable: true,
  });
}

/** The one-time warning about a post that cannot leave. It is not retryable, because a retry would leave the post behind. */
export function cannotLeave(addresses: readonly Address[], consequence: string): ConclaveError {
  return new ConclaveError(
    "delivery-pending",
    `${describe(addresses)} still has to be sent from this device, and ${consequence}`,
  );
}
