import type { Content } from "../types.js";
import { type PostContext } from "./read.js";
/**
 * Returns `content` with a context as its last part. A context that is already there is replaced, but keeps its `replyTo`.
 *
 * Use it for everything that a person or a model writes. Without it, another member can slip a post in before a "yes", and an
 * export cannot show that.
 *
 * @example
 * ```ts
 * await bob.send(message.address, withContext("Yes, I agree", { at: bob.now(), after: message.hash }));
 * ```
 *
 * @throws {@link SendError} `content-invalid` if `at` is not a time, or `after` or `replyTo` is not a post's `hash`,
 * or `id` or `copyOf` has another form.
 * The code is `invalid-options` if `context` has any other name.
 */
export declare function withContext(content: string | Content, context: PostContext): Content;
