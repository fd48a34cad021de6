/**
 * Writes a post's *context*: an optional last part that records when the post was written and which posts its author
 * had been shown. A post's position in the history does not prove what its author had seen. `Endpoint.send` never adds
 * a context, because it signs only what it is given.
 */
import { ConclaveError } from "../errors.js";
import type { Content, ContentPart } from "../types.js";
import { createOptionCheck } from "../util/options.js";
import { type PostContext, readContext } from "./read.js";

const checkNames = /* @__PURE__ */ createOptionCheck<PostContext>({
  at: true,
  after: true,
  announced: true,
  meanwhile: true,
  otherPosts: true,
  replyTo: true,
});

/**
 * Returns `content` with a context as its last part. An existing context is replaced, but its `replyTo` is kept unless
 * `context` sets one.
 *
 * Use it for everything that a person or a model writes. Without a context, another member can slip a post in ahead of
 * a "yes", and an export cannot reveal that.
 *
 * @example
 * ```ts
 * const at = await bob.checkedNow();
 * await bob.send(message.address, withContext("Yes, I agree", { at, after: message.hash }));
 * ```
 *
 * @throws {@link ConclaveError} `content-invalid` if a field does not have the form that {@link PostContext} describes,
 *   or `invalid-options` if `context` has an unknown field.
 */
export function withContext(content: string | Content, context: PostContext): Content {
  checkNames(context);
  const parts: Content = typeof content === "string" ? [{ type: "text", text: content }] : content;
  const earlier = readContext(parts);
  const { at, after, announced = [], meanwhile = [], otherPosts, replyTo = earlier?.replyTo } = context;
  // Only empty lists are omitted. Any other value from an untyped caller, even `null`, is validated below.
  const value = {
    conclave: "context",
    at,
    after,
    ...(announced?.length !== 0 && { announced }),
    ...(meanwhile?.length !== 0 && { meanwhile }),
    ...(otherPosts !== undefined && { otherPosts }),
    ...(replyTo !== undefined && { replyTo }),
  };
  const part: ContentPart = { type: "data", value };
  if (readContext([part]) === undefined)
    throw new ConclaveError(
      "content-invalid",
      "invalid context: `at` must be in milliseconds, `after` must be a post's `hash` or `null`, its lists can hold at most 64 distinct hashes, and `otherPosts` must be `true` or absent",
    );
  return [...(earlier === undefined ? parts : parts.slice(0, -1)), part];
}
