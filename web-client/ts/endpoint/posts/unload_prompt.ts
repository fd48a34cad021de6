/**
 * Makes the browser ask before it leaves a page whose agent has proposed a post but not yet published its signature, because the
 * conversation would stop until the agent returns. `pending_sends.ts` covers the time before the post is stored.
 */
import type { EndpointEvent, EndpointState } from "../../rules/events.js";
import { isAboutToSign } from "../../rules/unsent.js";

/** Returns the page's window. Deno has the event `beforeunload` too, but no user to ask. */
export const page = (): Window | null | undefined => globalThis.document?.defaultView;

/**
 * Decides from the tab's own copy of the state, because `beforeunload` cannot wait for the store's owner. Every tab of the agent asks,
 * because any of them may be the last one that keeps a shared worker alive.
 *
 * @internal
 */
export class UnloadPrompt {
  /** The ids of the posts whose latest event has `isSigning`. */
  readonly #signing = new Set<string>();
  readonly #onBeforeUnload: (event: Event) => void;

  constructor(state: () => EndpointState) {
    this.#onBeforeUnload = (event) => {
      if (isAboutToSign(state())) event.preventDefault();
    };
  }

  /** Listens only while a post is being signed, because Firefox excludes a page with this listener from its back/forward cache. */
  onEvent(event: EndpointEvent): void {
    if (event.kind === "missed") this.reset();
    if (event.kind !== "post") return;
    if (event.isSigning) {
      this.#signing.add(event.postId);
      page()?.addEventListener("beforeunload", this.#onBeforeUnload);
    } else if (this.#signing.delete(event.postId) && this.#signing.size === 0) this.reset();
  }

  /** Forgets all posts. Call this when the endpoint has closed. */
  reset(): void {
    this.#signing.clear();
    page()?.removeEventListener("beforeunload", this.#onBeforeUnload);
  }
}
