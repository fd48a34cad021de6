/** Parsed, 32 KB of nested objects take 600 KB. A Durable Object has no room for hundreds of such posts, so it keeps their text. */
import type { Content } from "../types.js";

/** Returns a post that parses its content from `json` at each use. */
export function withLazyContent<Post extends object>(post: Post, json: string): Post & { readonly content: Content } {
  return {
    ...post,
    get content() {
      return JSON.parse(json) as Content;
    },
  };
}
