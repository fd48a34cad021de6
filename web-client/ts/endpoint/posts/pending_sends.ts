/**
 * Until a post is stored, it exists only in its tab's memory: it may wait for an upload, a lookup or the connection. Leaving would lose
 * it. So every send is in this list from its first line, and `settled`, `close`, a sign-out and the browser's question before leaving
 * the page all ask here. Start at `prepare`.
 */
import { ConclaveError, hasCode } from "../../rules/errors.js";
import type { Address } from "../../rules/types.js";
import { abortable } from "../../rules/util/abort.js";
import { Deferred } from "../../rules/util/deferred.js";
import { tooManyCalls } from "../../tabs/call_errors.js";
import type { EndpointClient } from "../../tabs/endpoint_client.js";
import { IN_FLIGHT_MAX } from "../../tabs/protocol.js";
import { page } from "./unload_prompt.js";

interface PendingSend {
  /** Resolves when the send leaves the list; with its error, if it has failed. */
  readonly ended: Deferred<unknown>;
  /** Set if the engine has been called. */
  readonly postId?: string;
  /** Set once the send has taken its place in this conversation's order. */
  orderedIn?: Address;
}

/** Resolves when the sends that have called this earlier for the conversation are stored, or have failed. */
export type WaitForTurn = (to: Address, signal: AbortSignal | undefined) => Promise<void>;

/** @internal */
export class PendingSends {
  readonly #client: Pick<EndpointClient, "call">;
  readonly #canSignOut: boolean;
  readonly #sends = new Set<PendingSend>();
  /** Ends the call `announceSends`, while there is one. */
  #announcement: AbortController | undefined;
  #lastFailure: ConclaveError | undefined;
  readonly #askBeforeLeaving = (event: Event): void => event.preventDefault();

  constructor(client: Pick<EndpointClient, "call">, { canSignOut }: { readonly canSignOut: boolean }) {
    this.#client = client;
    this.#canSignOut = canSignOut;
  }

  get isEmpty(): boolean {
    return this.#sends.size === 0;
  }

  /** The error of the last send that failed before it was stored. A refusal, as by a sign-out or an ended conversation, does not count. */
  get lastFailure(): ConclaveError | undefined {
    return this.#lastFailure;
  }

  /** Runs a send that has something to await before it calls the engine. `work` must end when its post is stored. */
  prepare<T>(work: (waitForTurn: WaitForTurn) => Promise<T>): Promise<T> {
    if (this.#sends.size >= IN_FLIGHT_MAX) return Promise.reject(tooManyCalls("send"));
    if (this.#canSignOut) this.#announce();
    const send: PendingSend = { ended: new Deferred() };
    return this.#run(send, () => work((to, signal) => this.#waitForTurn(send, to, signal)));
  }

  /**
   * Runs a call to the engine, and lists it until it ends or `onStored` gets its post's id. A prepared send ends with such a call, and has
   * two entries meanwhile. That changes no wait, and lets it use the public `Endpoint.send`.
   */
  track<T>(postId: string, call: () => Promise<T>): Promise<T> {
    return this.#run({ ended: new Deferred(), postId }, call);
  }

  /** The engine has reported this post. Its call may go on waiting for the other members. */
  onStored(postId: string): void {
    for (const send of this.#sends) if (send.postId === postId) this.#remove(send);
  }

  /** Resolves when every send is stored or has failed, also those that begin meanwhile. Rejects only with the signal's reason. */
  async untilEmpty(signal: AbortSignal | undefined): Promise<void> {
    for (const { ended } of this.#sends) await abortable(ended.promise, signal);
  }

  /**
   * For a sign-out: resolves when the sends of all tabs are stored, and the engine has published all that it can. Later sends are refused
   * until `hold` aborts.
   */
  async stopInAllTabs(hold: AbortSignal, signal: AbortSignal): Promise<void> {
    // Expected: the reason of `hold`, or the end of the endpoint, which the next call reports too.
    this.#client.call("holdSends", [], hold).catch(() => undefined);
    await this.#client.call("drain", [false], signal);
  }

  async #run<T>(send: PendingSend, work: () => Promise<T>): Promise<T> {
    this.#sends.add(send);
    page()?.addEventListener("beforeunload", this.#askBeforeLeaving);
    try {
      return await work();
    } catch (error) {
      if (this.#sends.has(send) && error instanceof ConclaveError && error.code !== "certification-unavailable")
        this.#lastFailure = error;
      send.ended.resolve(error);
      throw error;
    } finally {
      this.#remove(send);
    }
  }

  #remove(send: PendingSend): void {
    this.#sends.delete(send);
    send.ended.resolve(undefined);
    if (!this.isEmpty) return;
    // Firefox keeps no page with this listener in its back/forward cache.
    page()?.removeEventListener("beforeunload", this.#askBeforeLeaving);
    this.#announcement?.abort();
    this.#announcement = undefined;
  }

  /** A sign-out in another tab cannot see this list. So the tab that runs the engine has an open call until the list is empty. */
  #announce(): void {
    if (this.#announcement !== undefined) return;
    const announcement = (this.#announcement = new AbortController());
    // Expected: that signal's reason, or a failure of the endpoint, which the send gets too. The next send tries again.
    this.#client.call("announceSends", [], announcement.signal).catch(() => {
      if (this.#announcement === announcement) this.#announcement = undefined;
    });
  }

  async #waitForTurn(send: PendingSend, to: Address, signal: AbortSignal | undefined): Promise<void> {
    const ahead = [...this.#sends].filter(({ orderedIn }) => orderedIn === to);
    send.orderedIn = to;
    // The newest first: when it has ended, the others usually have too.
    for (const earlier of ahead.reverse()) {
      if (!this.#sends.has(earlier)) continue;
      const error = await abortable(earlier.ended.promise, signal);
      // This send has waited for the same network. Otherwise each would wait as long again.
      if (hasCode(error, "network-unavailable")) throw error;
    }
  }
}
