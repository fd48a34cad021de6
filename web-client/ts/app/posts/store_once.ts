/**
 * An idempotent send in which the first writer wins. `Endpoint.sendOnce` refuses a repeated key with another content. But two tabs
 * or processes that make the same post write different times into it, so here that conflict counts as success.
 */
import type { Endpoint, KeyedPost } from "../../endpoint/index.js";
import { hasCode } from "../../rules/errors.js";
import type { Address, Content } from "../../rules/types.js";

/** Stores a post under `key`, and returns the id of the post that the key has then. That may be an earlier one with another content. */
export async function storeOnce(
  endpoint: Endpoint,
  to: Address,
  key: string,
  content: Content,
  signal?: AbortSignal,
): Promise<Pick<KeyedPost, "postId">> {
  try {
    return await endpoint.sendOnce(to, key, content, { until: "stored", ...(signal && { signal }) });
  } catch (thrown) {
    const earlier = hasCode(thrown, "idempotency-conflict") ? await endpoint.findSent(to, key) : undefined;
    if (earlier === undefined) throw thrown;
    return earlier;
  }
}
