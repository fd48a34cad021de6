/**
 * Keeps a post's content as JSON text until it is needed. 32 KB of nested objects take 600 KB once parsed, and a
 * Durable Object does not have the memory for hundreds of such posts.
 */
import type { Content } from "../types.js";

/** Returns a copy of `post` whose `content` is parsed from `json` on every access. */
export function withLazyContent<Post extends object>(post: Post, json: string): Post & { readonly content: Content } {
  return {
    ...post,
    get content() {
      return JSON.parse(json) as Content;
    },
  };
}
