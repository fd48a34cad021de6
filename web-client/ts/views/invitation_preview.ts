/**
 * Polls, with exponential backoff, for the first post of a pending invitation, which the user needs in order to decide
 * whether to accept. The post can reach the backend after the invitation, and no event reports it, because the endpoint
 * is not reading the conversation yet.
 */
import type { Endpoint } from "../endpoint/endpoint.js";
import { internalsOf } from "../endpoint/internals.js";
import { excerptText } from "../rules/display/excerpt.js";
import type { Address } from "../rules/types.js";
import { backoffMs, HOUR_MS } from "../rules/util/time.js";

const BACKOFF = { first: 1_000, longest: HOUR_MS };

type PreviewFetchState =
  /** The post has not been found yet. `dueAt` is the time of the next fetch, on the monotonic clock. */
  | { readonly phase: "missing"; readonly failures: number; readonly dueAt: number }
  | { readonly phase: "fetching" }
  | { readonly phase: "found"; readonly text: string };

const INITIAL_STATE: PreviewFetchState = { phase: "missing", failures: 0, dueAt: -Infinity };

interface PreviewCallbacks {
  /** Called with the preview text, which is shown only after the returned promise resolves. Must not reject. */
  readonly beforeShowing: (text: string) => Promise<void>;
  /** Called when the result of `poll` has changed. */
  readonly onChange: () => void;
}

export class InvitationPreview {
  readonly #endpoint: Endpoint;
  readonly #listeners: PreviewCallbacks;
  #state = INITIAL_STATE;

  constructor(endpoint: Endpoint, listeners: PreviewCallbacks) {
    this.#endpoint = endpoint;
    this.#listeners = listeners;
  }

  /**
   * Starts a fetch if one is due. Returns an excerpt of the invitation's first post if it is known, and the delay until
   * the next call.
   */
  poll(address: Address, isWaiting: boolean): { text?: string; nextInMs: number } {
    const state = this.#state;
    if (!isWaiting || state.phase === "fetching") return { nextInMs: Infinity };
    if (state.phase === "found") return { text: state.text, nextInMs: Infinity };
    const nextInMs = state.dueAt - internalsOf(this.#endpoint).clock.monotonic();
    if (nextInMs > 0) return { nextInMs };
    void this.#fetch(address, state.failures + 1);
    return { nextInMs: Infinity };
  }

  /**
   * Resets the backoff so that the next `poll` fetches immediately. Call it when the user reopens the conversation or
   * comes back online.
   */
  resetBackoff(): void {
    if (this.#state.phase === "missing") this.#state = INITIAL_STATE;
  }

  async #fetch(address: Address, attempt: number): Promise<void> {
    const { client, clock, log } = internalsOf(this.#endpoint);
    this.#state = { phase: "fetching" };
    const content = await client
      .call("preview", [address])
      .catch(log.failureHandler("previewing an invitation", { conversation: address }));
    if (content) {
      const text = excerptText(content);
      await this.#listeners.beforeShowing(text);
      this.#state = { phase: "found", text };
    } else {
      this.#state = { phase: "missing", failures: attempt, dueAt: clock.monotonic() + backoffMs(BACKOFF, attempt) };
    }
    this.#listeners.onChange();
  }
}
