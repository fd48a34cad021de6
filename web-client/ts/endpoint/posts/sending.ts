/**
 * Validates a post, assigns its id and passes it to the owning tab. All of this happens synchronously, so that posts
 * keep the order of the app's calls. Because the id is assigned here, a call that is retried after a tab crash does not
 * create a duplicate post.
 */
import { ConclaveError, hasCode, invalidOptionsError } from "../../rules/errors.js";
import { errorFields } from "../../rules/log/line.js";
import type { Log } from "../../rules/log/log.js";
import type { EndpointClient } from "../../tabs/endpoint_client.js";
import type { Content, SendOptions, SentPost } from "../../rules/types.js";
import { toBase64url } from "../../rules/util/base64url.js";
import { describeError } from "../../rules/util/foreign_error.js";
import { checkWellFormed } from "../../rules/util/unicode.js";
import { encodeContent } from "../../rules/content/encode.js";
import { readContext, withoutContext } from "../../rules/content/read.js";
import type { PendingSends } from "./pending_sends.js";
import type { KeyedPost } from "../../wasm/result_types.js";

/** @internal */
export async function send(
  client: EndpointClient,
  pending: PendingSends,
  to: unknown,
  content: unknown,
  options: SendOptions,
): Promise<SentPost> {
  const post = buildPostArguments(to, content, options);
  const [, , postId] = post;
  const sent = pending.track(postId, () => client.call("send", post, options.signal));
  return withSendLogging(client.log, post, sent);
}

/** @internal */
export async function sendOnce(
  client: EndpointClient,
  pending: PendingSends,
  to: unknown,
  key: unknown,
  content: unknown,
  options: SendOptions,
): Promise<SentPost> {
  const post = buildPostArguments(to, content, options);
  const [address, json, postId, endsWhenStored] = post;
  const call = (contentJson: string, untilStored: boolean) =>
    client.call("sendOnce", [address, contentJson, postId, untilStored, validateIdempotencyKey(key)], options.signal);
  const store = async (contentJson: string) => ({ contentJson, sent: await call(contentJson, true) });

  // The engine compares the whole content with that of the post originally stored under the idempotency key, but each
  // attempt has a new context part. After a conflict, retry with this content and the original post's context. The post
  // stored under a key never changes, so there is no race with other calls.
  const storeAsRepeat = async (rejection: unknown) => {
    if (!hasCode(rejection, "idempotency-conflict")) throw rejection;
    const first = await client.call("findSent", [address, validateIdempotencyKey(key)], options.signal);
    if (first === undefined) throw rejection;
    const repeat = withContextFrom(JSON.parse(json) as Content, first.content);
    return store(JSON.stringify(repeat)).catch((thrown: unknown) => {
      // If the retried content is invalid, it cannot equal the original post, which was valid, so report the original
      // `idempotency-conflict`.
      throw hasCode(thrown, "content-invalid") ? rejection : thrown;
    });
  };

  // The idempotency key may already have a post with a different id, in which case no event would report this send as
  // stored. Two calls are therefore made: one stores the post, and the other waits for its certification.
  const sending = pending
    .track(postId, () => store(json).catch(storeAsRepeat))
    .then(({ contentJson, sent }) =>
      endsWhenStored ? sent : call(contentJson, false).catch(rethrowAsDeliveryPending),
    );
  return withSendLogging(client.log, post, sending);
}

/** Returns `content` with the context of `other`, or without one if `other` has none. */
function withContextFrom(content: Content, other: Content): Content {
  const body = withoutContext(content);
  return readContext(other) === undefined ? body : [...body, ...other.slice(-1)];
}

/**
 * Rethrows an error from the second call of `sendOnce`, converting it to `delivery-pending` if a `close` or a
 * retirement happened between the two calls. The original error would wrongly imply that the post was not stored.
 */
function rethrowAsDeliveryPending(cause: unknown): never {
  const isTurnedAway = hasCode(cause, "certification-unavailable") && cause.retryable;
  if (!isTurnedAway && !hasCode(cause, "closed")) throw cause;
  throw new ConclaveError("delivery-pending", `the post was stored but is still pending: ${describeError(cause)}`, {
    cause,
  });
}

/** @internal */
export async function findSent(client: EndpointClient, to: unknown, key: unknown): Promise<KeyedPost | undefined> {
  return client.call("findSent", [validateAddress(to), validateIdempotencyKey(key)]);
}

/** @internal A tab generates the id, so that a call that is retried on a new owning tab refers to the same post. */
export const newPostId = (): string => `pst_${toBase64url(crypto.getRandomValues(new Uint8Array(32)))}`;

type PostArguments = [to: string, json: string, postId: string, untilStored: boolean];

/** Logs the start and the end of a send. `rules/log/events.ts` logs the stages between them. */
function withSendLogging(log: Log, [to, , post]: PostArguments, sending: Promise<SentPost>): Promise<SentPost> {
  // The wasm module validates the address only later. Log it only if it looks like one, so that swapped arguments
  // cannot leak content into the log.
  const fields = { conversation: /^(agent|group):[\w,-]+$/.test(to) ? to : undefined, post };
  log.debug("send called", fields);
  sending.then(
    ({ postId }) => log.debug("send resolved", { ...fields, repeats: postId === post ? undefined : postId }),
    (error: unknown) => log.debug("send rejected", { ...fields, ...errorFields(error) }),
  );
  return sending;
}

function buildPostArguments(
  to: unknown,
  content: unknown,
  { until = "certified", signal }: SendOptions,
): PostArguments {
  if (until !== "stored" && until !== "certified") throw invalidOptionsError('`until` must be "stored" or "certified"');
  signal?.throwIfAborted();
  const parts = typeof content === "string" ? [{ type: "text", text: content }] : content;
  return [validateAddress(to), encodeContent(parts), newPostId(), until === "stored"];
}

function validateAddress(to: unknown): string {
  if (typeof to !== "string") throw new ConclaveError("invalid-address", "the address must be a string");
  return to;
}

/** Validates the idempotency key of `sendOnce`, except for its length, which the wasm module checks. */
function validateIdempotencyKey(key: unknown): string {
  if (typeof key !== "string") throw invalidOptionsError("a post's key must be a string");
  checkWellFormed(key, "a post's key");
  return key;
}
