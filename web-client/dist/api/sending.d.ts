import type { Content } from "../types.js";
/** A post that this agent sent under a key. */
export interface KeyedPost {
  readonly postId: string;
  /** Pass it to `sendOnce` again to wait for the post. */
  readonly content: Content;
  /** `false` while the post is still on its way. */
  readonly isCertified: boolean;
}
