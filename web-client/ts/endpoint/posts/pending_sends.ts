/**
 * Tracks the sends whose posts are not stored yet. Such a post exists only in its tab's memory, possibly while its
 * files are encrypted, and would be lost if the page closed. Every send is therefore registered here
 * from the moment it starts, and `settled`, `close`, retirement and the browser's `beforeunload` prompt all consult
 * this list. Start at `runWithPreparation`.
 */
import { ConclaveError } from "../../rules/errors.js";
import type { Address } from "../../rules/types.js";
import { abortable } from "../../rules/util/abort.js";
import { Deferred } from "../../rules/util/deferred.js";
import { tooManyCallsError } from "../../tabs/call_errors.js";
import type { EndpointClient } from "../../tabs/endpoint_client.js";
import { IN_FLIGHT_MAX } from "../../tabs/protocol.js";
import { pageWindow } from "./unload_prompt.js";

interface PendingSend {
  /** Resolves when the send is removed from the pending list. */
  readonly ended: Deferred<void>;
  /** The post's id. Set only on an entry that tracks a call to the engine. */
  readonly postId?: string;
  /** The send's place in a conversation's queue. `passed` resolves once later sends need not wait for it any more. */
  place?: { readonly address: Address; readonly passed: Deferred<void> };
}

/** A send's turn in the queue of its conversation. */
export interface SendTurn {
  /** Joins the queue, and resolves when all earlier sends in it have passed their turn or have failed. */
  waitIn(address: Address, signal: AbortSignal | undefined): Promise<void>;
  /** Lets the next send proceed. Call it once the store owner has been asked to store the post. */
  pass(): void;
}

/** @internal */
export class PendingSends {
  readonly #client: Pick<EndpointClient, "call">;
  readonly #sends = new Set<PendingSend>();
  #lastFailure: ConclaveError | undefined;
  readonly #askBeforeLeaving = (event: Event): void => event.preventDefault();

  constructor(client: Pick<EndpointClient, "call">) {
    this.#client = client;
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
   * Runs and tracks a send that must await something, such as a file, before calling the store owner. `work` must
   * settle as soon as its post is stored.
   */
  runWithPreparation<T>(work: (turn: SendTurn) => Promise<T>): Promise<T> {
    if (this.#sends.size >= IN_FLIGHT_MAX) return Promise.reject(tooManyCallsError("send"));
    const send: PendingSend = { ended: new Deferred() };
    const waitIn: SendTurn["waitIn"] = (address, signal) => this.#waitForTurn(send, address, signal);
    return this.#run(send, () => work({ waitIn, pass: () => send.place?.passed.resolve() }));
  }

  /**
   * Runs a call to the engine, and tracks it as a pending send until it settles or `onStored` is called with `postId`.
   * A send started with `runWithPreparation` may end in such a call, and is then tracked twice. That is harmless to
   * code that waits for sends, and lets such a send use the public `Endpoint.send`.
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
   * Prepares for a retirement. Resolves when the outbox has handed over, and the engine has published, everything
   * that they can, with whether the engine still holds any messages back. New sends are rejected until `hold` aborts.
   */
  async blockAndDrainAllTabs(hold: AbortSignal, signal: AbortSignal): Promise<boolean> {
    // Expected: the call rejects when `hold` aborts, which is how it normally ends, or when the endpoint shuts down,
    // which the `drain` call below also reports.
    this.#client.call("holdSends", [], hold).catch(() => undefined);
    await this.#client.call("flushOutbox", [false], signal);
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
      throw error;
    } finally {
      this.#remove(send);
    }
  }

  #remove(send: PendingSend): void {
    this.#sends.delete(send);
    send.ended.resolve();
    send.place?.passed.resolve();
    if (!this.isEmpty) return;
    // Remove the listener once it is not needed, because Firefox excludes a page that has one from its back/forward
    // cache.
    pageWindow()?.removeEventListener("beforeunload", this.#askBeforeLeaving);
  }

  async #waitForTurn(send: PendingSend, address: Address, signal: AbortSignal | undefined): Promise<void> {
    const ahead = [...this.#sends].flatMap(({ place }) => (place?.address === address ? place.passed.promise : []));
    send.place = { address, passed: new Deferred() };
    await abortable(Promise.all(ahead), signal);
  }
}
