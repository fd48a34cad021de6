/** Stores the posts of questions and approvals. Each has a key, so it is stored once, whichever tab or process comes first. */
import type { Endpoint, KeyedPost } from "../../endpoint/index.js";
import { hasCode } from "../../rules/errors.js";
import type { Address, Content } from "../../rules/types.js";

/** Stores a post under `key`, and returns the post that the key has then. That may be an earlier one with another content. */
export async function storeOnce(
  endpoint: Endpoint,
  to: Address,
  key: string,
  content: Content,
  signal?: AbortSignal,
): Promise<KeyedPost> {
  try {
    const { postId } = await endpoint.sendOnce(to, key, content, { until: "stored", ...(signal && { signal }) });
    return { postId, content, isCertified: false };
  } catch (thrown) {
    const earlier = hasCode(thrown, "idempotency-conflict") ? await endpoint.findSent(to, key) : undefined;
    if (earlier === undefined) throw thrown;
    return earlier;
  }
}
