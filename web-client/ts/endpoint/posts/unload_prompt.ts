/**
 * Makes the browser ask for confirmation before leaving a page whose agent has proposed a post but not yet published
 * its signature, because the conversation would stall until the agent returns. `pending_sends.ts` covers the time
 * before the post is stored.
 */
import type { EndpointEvent, EndpointState } from "../../rules/events.js";
import { isAboutToSign } from "../../rules/unsent_posts.js";

/** Returns the page's window, if there is a page. Deno also fires `beforeunload`, but has no user to prompt. */
export const pageWindow = (): Window | null | undefined => globalThis.document?.defaultView;

/**
 * Prompts the user before the page unloads while one of the agent's posts is being signed. It uses the tab's own copy
 * of the state, because `beforeunload` cannot wait for the store owner. All of the agent's tabs prompt, because any of
 * them may be the last one keeping a shared worker alive.
 *
 * @internal
 */
export class UnloadPrompt {
  /** The ids of the posts whose latest event has `isSigning` set. */
  readonly #signing = new Set<string>();
  readonly #onBeforeUnload: (event: Event) => void;

  constructor(state: () => EndpointState) {
    this.#onBeforeUnload = (event) => {
      if (isAboutToSign(state())) event.preventDefault();
    };
  }

  /**
   * Updates the set of posts being signed. The `beforeunload` listener is registered only while the set is non-empty,
   * because Firefox excludes a page with that listener from its back/forward cache.
   */
  onEvent(event: EndpointEvent): void {
    if (event.kind === "missed") this.reset();
    if (event.kind !== "post") return;
    if (event.isSigning) {
      this.#signing.add(event.postId);
      pageWindow()?.addEventListener("beforeunload", this.#onBeforeUnload);
    } else if (this.#signing.delete(event.postId) && this.#signing.size === 0) this.reset();
  }

  /** Clears the tracked posts and removes the `beforeunload` listener. Call this when the endpoint has closed. */
  reset(): void {
    this.#signing.clear();
    pageWindow()?.removeEventListener("beforeunload", this.#onBeforeUnload);
  }
}
