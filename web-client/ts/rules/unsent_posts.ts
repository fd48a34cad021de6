/**
 * Determines which posts would be stranded if this device closed now. Nobody can read a stored post until its device
 * has sent it, so `Endpoint.settled` and `retireDevice` both report unsent posts. A post can wait indefinitely for an
 * absent member, so each of them reports a given post only once (decision 0088).
 */
import { ConclaveError } from "./errors.js";
import type { EndpointState, PostEvent } from "./events.js";
import type { Address, AgentAddress } from "./types.js";

const NAMED_MAX = 3;

/** The reason why a post could not be sent. */
export type Refusal = Pick<ConclaveError, "code" | "message">;

/** What `settled`, retirement and transfer need to know about a post in the outbox. */
export interface UnsentEntry {
  readonly address: Address;
  readonly postId: string;
  /** Whether the post is on its way, waits for the network or a check of the login, or cannot leave by itself. */
  readonly outlook: "leaving" | "waiting" | "stuck";
  readonly hasFiles: boolean;
}

/** The `Endpoint.values` key for the ids of the unsent posts that `Endpoint.settled` has already reported. */
export const REPORTED_BY_SETTLED = "conversations/unsent/settled";
/**
 * The `Endpoint.values` key for the ids of the unsent posts that `retireDevice` has already reported. It is separate
 * from `REPORTED_BY_SETTLED` because an app may call `settled` without showing the error to the user. Its value is
 * stored, so it must not change.
 */
export const REPORTED_BY_RETIREMENT = "conversations/unsent/sign-out";

/**
 * Returns whether the post's conversation is in recovery, during which it publishes no posts or signatures until enough
 * other members have responded.
 */
const isRecovering = ({ conversations }: EndpointState, post: PostEvent): boolean =>
  conversations.some(({ address }) => address === post.address);

/**
 * Returns whether this device has yet to publish `post`, or its signature on a proposal of it. That includes its own
 * posts in a recovering conversation, even if they were already proposed, because only the author can propose them
 * again after a re-anchor.
 */
export const isUnsent = (state: EndpointState, own: AgentAddress, post: PostEvent): boolean =>
  post.author === own && (post.stage === "recorded" || post.isSigning || isRecovering(state, post));

/**
 * Returns whether an uncertified post still needs its author, which it does until the backend has the author's vote.
 * Even where the other members could form a quorum, one of them may refuse, be retired or stay away. The author's own
 * device does not list its vote until it is published, nor during a recovery.
 */
export const needsAuthor = ({ author, storedBy }: PostEvent): boolean => !storedBy.includes(author);

/**
 * Returns the id of the newest unsent post in each conversation. Posts are sent in order, so the newest one represents
 * all earlier ones too.
 */
export function newestUnsentPostIds(state: EndpointState, own: AgentAddress): Map<Address, string> {
  const unsent = state.posts.filter((post) => isUnsent(state, own, post));
  return new Map(unsent.map(({ address, postId }) => [address, postId]));
}

/**
 * Returns whether this device is about to sign a post that it has proposed. Closing now would stall the conversation,
 * whereas staying for another round trip or two would not.
 */
export function isAboutToSign(state: EndpointState): boolean {
  return (
    state.connection.state === "online" && state.posts.some((post) => post.isSigning && !isRecovering(state, post))
  );
}

function describeAddresses(addresses: readonly Address[]): string {
  const named = addresses.slice(0, NAMED_MAX).join(" and to ") || "somebody";
  return `a post to ${named}${addresses.length > NAMED_MAX ? " and to others" : ""}`;
}

/**
 * Creates the retryable error for a post that is still being sent. `addresses` is empty if the post has not even been
 * stored yet.
 */
export function stillSendingError(addresses: readonly Address[]): ConclaveError {
  return new ConclaveError("delivery-pending", `${describeAddresses(addresses)} is still waiting for this device`, {
    retryable: true,
  });
}

/** Creates the one-time warning about a published post that still needs this device. */
export function cannotCertifyError(addresses: readonly Address[], consequence: string): ConclaveError {
  return new ConclaveError(
    "delivery-pending",
    `${describeAddresses(addresses)} still needs this device, and ${consequence}`,
  );
}

/**
 * Creates the one-time warning about a post that cannot be sent at present. It is not retryable, because repeating the
 * call (`retireDevice`, for example) would succeed and leave the post unsent.
 */
export function cannotSendError(addresses: readonly Address[], consequence: string): ConclaveError {
  return new ConclaveError(
    "delivery-pending",
    `${describeAddresses(addresses)} still has to be sent from this device, and ${consequence}`,
  );
}
