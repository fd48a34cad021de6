/** Builds the *deliveries* that an app receives, and checks who is behind a post. */
import type { RawDelivery } from "../../owner/raw_events.js";
import { ConclaveError, invalidOptionsError } from "../../rules/errors.js";
import type { Address, ContactStatus, Message } from "../../rules/types.js";
import { LIST_AGE_MS_MAX } from "../../rules/users/device_list.js";
import { createOptionCheck } from "../../rules/util/options.js";
import type { EndpointClient } from "../../tabs/endpoint_client.js";
import type { AuthorCheck, AuthoredPost } from "../../users/rules/author_check.js";

/** A received message. It is redelivered, even after a reload, until you acknowledge it. */
export interface Delivery {
  /** An id that stays the same each time this message is delivered. Use it to detect redeliveries. */
  readonly id: string;
  /** A number that increases with each message this agent receives, across all conversations. */
  readonly sequence: number;
  readonly message: Message;
  /**
   * The sender's current contact status with this agent. Posts from a `blocked` agent still arrive in existing groups,
   * so you may want to hide them.
   */
  readonly contactStatus: ContactStatus;
  /**
   * Returns who the message is from, and whether its author is in good standing. A retired or suspended author still
   * has its key, and its posts are delivered like any others, so act on the message only if `device` is `ok` and
   * `isUnconfirmed` is not set.
   *
   * @throws {@link ConclaveError} if the store fails, or if `maxAgeMs` is 0 and the Registry does not respond. Throws
   *   the signal's reason if aborted.
   */
  checkAuthor(options?: LookupOptions): Promise<AuthorCheck>;
  /**
   * Marks the message as handled. Safe to call more than once.
   *
   * @throws {@link ConclaveError}
   */
  acknowledge(): Promise<void>;
}

/** Options for a call that can be cancelled. */
export interface CancelOptions {
  /** Stops waiting for the result when aborted. */
  readonly signal?: AbortSignal | undefined;
}

/** Options for a device lookup, including how fresh the result must be. */
export interface LookupOptions extends CancelOptions {
  /**
   * The maximum age of a cached result, in milliseconds. Defaults to 60,000. An older result is still used if the
   * Registry does not respond. Pass 0 to always query the Registry and fail if it does not respond.
   */
  readonly maxAgeMs?: number;
}

const checkLookupOptions = createOptionCheck<LookupOptions>({ maxAgeMs: true, signal: true });

/** @internal */
export function parseMaxAgeMs(options: LookupOptions): number {
  checkLookupOptions(options);
  const { maxAgeMs = LIST_AGE_MS_MAX, signal } = options;
  if (typeof maxAgeMs !== "number" || !(maxAgeMs >= 0))
    throw invalidOptionsError("`maxAgeMs` must be a non-negative number");
  signal?.throwIfAborted();
  return maxAgeMs;
}

/** @internal */
export function checkPostAuthor(
  client: EndpointClient,
  conversation: Address,
  post: AuthoredPost,
  maxAgeMs: number,
  signal?: AbortSignal,
): Promise<AuthorCheck> {
  return client.call("checkAuthor", [conversation, post.author, post.position, maxAgeMs], signal);
}

/** @internal */
export function toDelivery(
  client: EndpointClient,
  [id, messageJson, contactStatus, sequence, hash]: RawDelivery,
): Delivery {
  const acknowledge = async (): Promise<void> => {
    const acknowledged = await client.call("acknowledge", [[id]]);
    if (acknowledged.length === 0) throw new ConclaveError("not-found", "there is no such delivery");
  };
  const projection = JSON.parse(messageJson) as Message;
  const message = { ...projection, hash, author: projection.sender };
  const checkAuthor = async (options: LookupOptions = {}) =>
    checkPostAuthor(client, message.address, message, parseMaxAgeMs(options), options.signal);
  return { id, sequence: Number(sequence), message, contactStatus, checkAuthor, acknowledge };
}
