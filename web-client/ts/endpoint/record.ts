/** Sends a post without waiting for its certificate, which may take days because a person must come back to sign. */
import type { Endpoint } from "./endpoint.js";
import type { Address, Content } from "../rules/types.js";
import { following } from "../rules/util/abort.js";
import { delay } from "./time/delay.js";
import type { KeyedPost } from "./posts/sending.js";

/** The time between two looks into the store. It doubles from the first value to the second. */
const POLL_MS = { first: 5, longest: 1_000 };

/**
 * Like `Endpoint.sendOnce`, but resolves when the store has a post under `key`. That may be an earlier post with another content.
 *
 * @throws the errors of `sendOnce`, if the key has no post.
 */
export async function record(
  endpoint: Endpoint,
  to: Address,
  key: string,
  content: string | Content,
  signal: AbortSignal,
): Promise<KeyedPost> {
  const waiting = following(signal);
  try {
    const sent = endpoint.sendOnce(to, key, content, { signal: waiting.signal });
    for (let pollMs = POLL_MS.first; ; pollMs = Math.min(2 * pollMs, POLL_MS.longest)) {
      const [attempt] = await Promise.allSettled([Promise.race([sent, delay(pollMs, waiting.signal)])]);
      const post = await endpoint.findSent(to, key);
      if (post !== undefined) return post;
      if (attempt.status === "rejected") throw attempt.reason;
    }
  } finally {
    waiting.abort();
  }
}
