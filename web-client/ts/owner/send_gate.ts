/**
 * A sign-out or a close must overlook no post, whichever code in whichever tab has sent it. Every send passes the tab that runs the engine,
 * so this class there knows the sends that are not stored yet, and refuses new ones during a sign-out.
 */
import type { Handle } from "../conclave_web_client.js";
import { ConclaveError } from "../rules/errors.js";
import type { SentPost } from "../rules/types.js";
import { abortable } from "../rules/util/abort.js";

export type Send = [to: string, contentJson: string, postId: string, untilStored: boolean, key: string | undefined];

export class Sends {
  readonly #handle: Handle;
  readonly #retired: AbortSignal;
  readonly #unanswered = new Set<Send>();
  #holds = 0;

  constructor(handle: Handle, retired: AbortSignal) {
    this.#handle = handle;
    this.#retired = retired;
  }

  /** Fails as soon as the agent is known to be retired, because no post can be certified after that. */
  async send(send: Send, signal: AbortSignal | undefined): Promise<SentPost> {
    const retired = this.#retired;
    try {
      retired.throwIfAborted();
      if (this.#holds > 0)
        throw new ConclaveError("certification-unavailable", "this device is signing out", { retryable: true });
      this.#unanswered.add(send);
      return await abortable(this.#handle.send(...send, signal), retired);
    } catch (thrown) {
      throw retired.aborted ? new ConclaveError("device-retired", "this device is retired") : thrown;
    } finally {
      this.#unanswered.delete(send);
    }
  }

  /** Refuses new sends until `end` resolves. */
  async holdUntil(end: Promise<unknown>): Promise<void> {
    this.#holds += 1;
    await end;
    this.#holds -= 1;
  }

  /** Whether a send has no stored post yet, for example during a lookup. `stored` are the engine's uncertified posts. */
  async hasUnstored(stored: readonly { readonly postId: string }[]): Promise<boolean> {
    const ids = new Set(stored.map(({ postId }) => postId));
    // A repeated `sendOnce` waits for a post with another id, so its key is looked up.
    for (const [to, , postId, , key] of this.#unanswered) {
      // Expected: the error that the send is about to get.
      const isStored = ids.has(postId) || (key && (await this.#handle.find_sent(to, key).catch(() => true)));
      if (!isStored) return true;
    }
    return false;
  }
}
