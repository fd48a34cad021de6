/**
 * Tracks the sends whose posts are not stored yet. Such a post exists only in its tab's memory, possibly waiting for an
 * upload, a lookup or the connection, and would be lost if the page closed. Every send is therefore registered here
 * from the moment it starts, and `settled`, `close`, retirement and the browser's `beforeunload` prompt all consult
 * this list. Start at `runWithPreparation`.
 */
import { ConclaveError, hasCode } from "../../rules/errors.js";
import type { Address } from "../../rules/types.js";
import { abortable } from "../../rules/util/abort.js";
import { Deferred } from "../../rules/util/deferred.js";
import { tooManyCallsError } from "../../tabs/call_errors.js";
import type { EndpointClient } from "../../tabs/endpoint_client.js";
import { IN_FLIGHT_MAX } from "../../tabs/protocol.js";
import { pageWindow } from "./unload_prompt.js";

interface PendingSend {
  /** Resolves when the send is removed from the pending list. If the send failed, resolves with its error. */
  readonly ended: Deferred<unknown>;
  /** The post's id. Set only on an entry that tracks a call to the engine. */
  readonly postId?: string;
  /** The conversation in whose queue the send has taken its place. Set once the send has called `waitForTurn`. */
  orderedIn?: Address;
}

/**
 * Queues a send for the conversation `to`, and resolves when all sends queued there before it have been stored or have
 * failed.
 */
export type SendTurnWaiter = (to: Address, signal: AbortSignal | undefined) => Promise<void>;

/** @internal */
export class PendingSends {
  readonly #client: Pick<EndpointClient, "call">;
  readonly #canRetire: boolean;
  readonly #sends = new Set<PendingSend>();
  /** Cancels the open `announceSends` call, if any, which tells the owning tab that this tab has pending sends. */
  #announcement: AbortController | undefined;
  #lastFailure: ConclaveError | undefined;
  readonly #askBeforeLeaving = (event: Event): void => event.preventDefault();

  constructor(client: Pick<EndpointClient, "call">, { canRetire }: { readonly canRetire: boolean }) {
    this.#client = client;
    this.#canRetire = canRetire;
  }

  get isEmpty(): boolean {
    return this.#sends.size === 0;
  }

  /**
   * The error of the most recent send that failed before its post was stored. Sends that were refused, for example
   * because of a retirement or because the conversation has ended, do not count.
   */
  get lastFailure(): ConclaveError | undefined {
    return this.#lastFailure;
  }

  /**
   * Runs and tracks a send that must await something, such as an upload, before calling the engine. `work` must settle
   * as soon as its post is stored.
   */
  runWithPreparation<T>(work: (waitForTurn: SendTurnWaiter) => Promise<T>): Promise<T> {
    if (this.#sends.size >= IN_FLIGHT_MAX) return Promise.reject(tooManyCallsError("send"));
    if (this.#canRetire) this.#announceToOwner();
    const send: PendingSend = { ended: new Deferred() };
    return this.#run(send, () => work((to, signal) => this.#waitForTurn(send, to, signal)));
  }

  /**
   * Runs a call to the engine, and tracks it as a pending send until it settles or `onStored` is called with `postId`.
   * A send started with `runWithPreparation` ends in such a call, and is then tracked twice. That is harmless to code
   * that waits for sends, and lets such a send use the public `Endpoint.send`.
   */
  track<T>(postId: string, call: () => Promise<T>): Promise<T> {
    return this.#run({ ended: new Deferred(), postId }, call);
  }

  /**
   * Stops tracking a post that the engine has reported as stored. Its `send` call may still be waiting for the other
   * members.
   */
  onStored(postId: string): void {
    for (const send of this.#sends) if (send.postId === postId) this.#remove(send);
  }

  /**
   * Resolves when every send has been stored or has failed, including those that start in the meantime. Rejects only
   * with the signal's reason.
   */
  async waitUntilEmpty(signal: AbortSignal | undefined): Promise<void> {
    for (const { ended } of this.#sends) await abortable(ended.promise, signal);
  }

  /**
   * Prepares for a retirement. Resolves when the sends of all tabs are stored and the engine has published everything
   * that it can, with whether the engine still holds any messages back. New sends are rejected until `hold` aborts.
   */
  async blockAndDrainAllTabs(hold: AbortSignal, signal: AbortSignal): Promise<boolean> {
    // Expected: the call rejects when `hold` aborts, which is how it normally ends, or when the endpoint shuts down,
    // which the `drain` call below also reports.
    this.#client.call("holdSends", [], hold).catch(() => undefined);
    return this.#client.call("drain", [false], signal);
  }

  async #run<T>(send: PendingSend, work: () => Promise<T>): Promise<T> {
    this.#sends.add(send);
    pageWindow()?.addEventListener("beforeunload", this.#askBeforeLeaving);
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
    // Remove the listener once it is not needed, because Firefox excludes a page that has one from its back/forward
    // cache.
    pageWindow()?.removeEventListener("beforeunload", this.#askBeforeLeaving);
    this.#announcement?.abort();
    this.#announcement = undefined;
  }

  /**
   * Tells the owning tab that this tab has pending sends, by keeping a call open until the list is empty. A retirement
   * in another tab cannot see this list, and waits for that call instead.
   */
  #announceToOwner(): void {
    if (this.#announcement !== undefined) return;
    const announcement = (this.#announcement = new AbortController());
    // Expected: the call rejects when `announcement` aborts, which is how it normally ends, or when the endpoint fails,
    // which also fails the pending send. The next send repeats the call.
    this.#client.call("announceSends", [], announcement.signal).catch(() => {
      if (this.#announcement === announcement) this.#announcement = undefined;
    });
  }

  async #waitForTurn(send: PendingSend, to: Address, signal: AbortSignal | undefined): Promise<void> {
    const ahead = [...this.#sends].filter(({ orderedIn }) => orderedIn === to);
    send.orderedIn = to;
    // Wait for the newest send first, because by the time it has finished, the others usually have too.
    for (const earlier of ahead.reverse()) {
      if (!this.#sends.has(earlier)) continue;
      const error = await abortable(earlier.ended.promise, signal);
      // This send has been waiting for the same network, so fail it too. Otherwise each queued send would wait out its
      // own timeout in turn.
      if (hasCode(error, "network-unavailable")) throw error;
    }
  }
}
