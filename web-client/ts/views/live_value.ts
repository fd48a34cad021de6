/**
 * Observable values with immutable snapshots, which let a page in any framework re-render when a conversation or list
 * changes. They fit React's `useSyncExternalStore` and Svelte's store contract.
 *
 * Snapshots use structural sharing (`reuseUnchanged`), so a view can skip an unchanged part by comparing references.
 *
 * A failure must never look like loading, so every snapshot has `isLoading` and `error`, and `LiveValue` updates both
 * on each failure.
 */
import { waitForCloseError } from "../endpoint/close_error.js";
import type { Endpoint } from "../endpoint/endpoint.js";
import { internalsOf } from "../endpoint/internals.js";
import { ConclaveError, hasCode, signedOutError, storageFullError } from "../rules/errors.js";
import type { EndpointEvent } from "../rules/events.js";
import { describeError } from "../rules/util/foreign_error.js";
import { reuseUnchanged } from "../rules/util/reuse_unchanged.js";
import { bindMembers } from "../rules/util/proxy.js";
import { CoalescingTask } from "../rules/util/coalescing_task.js";
import type { LoadState } from "../conversations/rules/load_state.js";

/** An observable value that is kept up to date while it has a subscriber. */
export interface Live<T extends LoadState> {
  /**
   * Returns the latest snapshot. The snapshot and each object within it keep their identity until their content
   * changes.
   */
  get(): T;
  /**
   * Calls `listener` immediately with the latest snapshot, and then with each new one. Returns a function that
   * unsubscribes.
   */
  subscribe(listener: (value: T) => void): () => void;
  /** Resolves with an up-to-date snapshot. Works without a subscriber. */
  load(): Promise<T>;
}

/** Options that define how a {@link LiveValue} produces its snapshots. */
export interface LiveOptions<T> {
  readonly initial: T;
  /**
   * The snapshot to fall back to while the user is signed out, and if the endpoint fails to open after data was read
   * early, while the store was still being checked. Defaults to `initial`.
   */
  readonly empty?: T;
  /** Produces the next snapshot. */
  read(): Promise<T>;
  /**
   * Starts watching for changes when the first subscriber is added. Returns a cleanup function, which is called when
   * the last one is removed.
   */
  watch(refresh: () => void): () => void;
}

/** Returns a `watch` callback that refreshes a live value on each endpoint event that matches `isRelevant`. */
export function watchEvents(
  endpoint: Endpoint,
  isRelevant: (event: EndpointEvent) => boolean,
): LiveOptions<unknown>["watch"] {
  return (refresh) => {
    const stopping = new AbortController();
    const follow = async (): Promise<void> => {
      for await (const event of endpoint.events({ signal: stopping.signal })) if (isRelevant(event)) refresh();
    };
    follow().catch(internalsOf(endpoint).log.failureHandler("listening for snapshot events"));
    return () => stopping.abort();
  };
}

/**
 * Returns a copy of `snapshot` with `error` set. An equal error keeps its identity, so that a repeated failure causes
 * no re-render.
 */
export function withError<T extends LoadState>(snapshot: T, thrown: unknown): T {
  const error =
    thrown instanceof ConclaveError ? thrown : new ConclaveError("internal", describeError(thrown), { cause: thrown });
  const isSame = snapshot.error?.code === error.code && snapshot.error.message === error.message;
  return { ...snapshot, isLoading: false, error: isSame ? snapshot.error : error };
}

/**
 * Implements {@link Live}. If a read or the endpoint fails, the snapshot's `error` is set and `load` rejects. The
 * snapshot keeps its data, unless the user is signed out or that data was read early from an endpoint that then failed
 * to open.
 */
export class LiveValue<T extends LoadState> implements Live<T> {
  #value: T;
  readonly #endpoint: Endpoint;
  readonly #options: LiveOptions<T>;
  readonly #reads = new CoalescingTask(() => this.#read());
  readonly #listeners = new Set<() => void>();
  #stopWatching: (() => void) | undefined;
  /** The error that closed the endpoint, if any. */
  #failure: ConclaveError | undefined;

  constructor(endpoint: Endpoint, options: LiveOptions<T>) {
    bindMembers(this);
    this.#endpoint = endpoint;
    this.#options = options;
    this.#value = options.initial;
  }

  get isWatched(): boolean {
    return this.#listeners.size > 0;
  }

  get(): T {
    // A value without a subscriber receives no events.
    if (this.#isSignedOut) this.set(this.#value);
    return this.#value;
  }

  subscribe(listener: (value: T) => void): () => void {
    const own = (): void => listener(this.get());
    // Call the listener before registering it, so that no subscription is left behind if it throws.
    own();
    this.#listeners.add(own);
    if (this.#stopWatching === undefined) {
      const stop = this.#options.watch(() => this.refresh());
      const following = new AbortController();
      this.#stopWatching = () => {
        following.abort();
        stop();
      };
      void this.#watchEndpointStatus(following.signal);
      this.refresh();
    }
    return () => {
      if (!this.#listeners.delete(own) || this.isWatched) return;
      this.#stopWatching?.();
      this.#stopWatching = undefined;
    };
  }

  load(): Promise<T> {
    return this.#reads.run();
  }

  /** Produces the next snapshot in the background. */
  refresh(): void {
    // Expected: a failed read, whose error is already in the snapshot.
    this.#reads.run().catch(() => undefined);
  }

  /** Publishes a snapshot without reading the store. While the user is signed out, publishes an empty one instead. */
  set(next: T): T {
    const previous = this.#value;
    const hidden = this.#isSignedOut && withError({ ...this.#empty, error: previous.error }, signedOutError());
    this.#value = reuseUnchanged(previous, hidden || next);
    if (this.#value !== previous) {
      // Call each listener in its own microtask, so that an exception is reported without affecting the other
      // listeners.
      for (const listener of this.#listeners) queueMicrotask(() => this.#listeners.has(listener) && listener());
    }
    return this.#value;
  }

  get #isSignedOut(): boolean {
    return internalsOf(this.#endpoint).isSignedOut;
  }

  get #empty(): T {
    return this.#options.empty ?? this.#options.initial;
  }

  async #read(): Promise<T> {
    try {
      const next = await this.#options.read();
      // A read served entirely from caches can succeed even though the endpoint is paused or has failed.
      if (this.#endpoint.state.connection.reason === "storage-full") throw storageFullError();
      if (this.#isSignedOut) throw signedOutError();
      if (this.#failure !== undefined) throw this.#failure;
      return this.set(next);
    } catch (thrown) {
      this.fail(thrown);
      throw thrown;
    }
  }

  /** Updates the snapshot when the endpoint pauses (for full storage or an ended login), resumes or closes. */
  async #watchEndpointStatus(signal: AbortSignal): Promise<void> {
    let wasPaused = false;
    for await (const event of this.#endpoint.events({ signal })) {
      if (event.kind !== "connection") continue;
      const isPaused = event.reason === "storage-full" || event.reason === "signed-out";
      if (event.reason === "signed-out") this.set(this.#value);
      else if (isPaused || wasPaused) this.refresh();
      wasPaused = isPaused;
    }
    if (signal.aborted) return;
    this.#failure = await this.#endpoint.closed;
    this.fail(await waitForCloseError(this.#endpoint));
  }

  /** Reports an error in the snapshot. */
  fail(thrown: unknown): void {
    const isRejected = internalsOf(this.#endpoint).early?.phase === "refused";
    // If the app itself closed the endpoint, that is not an error for a value that has already loaded.
    if (this.#failure === undefined && hasCode(thrown, "closed") && !this.#value.isLoading && !isRejected) return;
    const before = this.#value.error;
    const kept = isRejected ? { ...this.#empty, error: before } : this.#value;
    const { error } = this.set(withError(kept, this.#failure ?? thrown));
    // Log these errors because the page might not display them. Other errors are caused by the app or have already been
    // logged.
    if (error !== before && error !== this.#failure && hasCode(error, "internal", "corrupt", "persistence-failed"))
      internalsOf(this.#endpoint).log.logFailure("refreshing a snapshot", error);
  }
}
