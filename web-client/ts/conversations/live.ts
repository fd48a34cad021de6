/**
 * A page must render again when a conversation or a list changes, whatever its framework is. So each is an observable value with immutable
 * snapshots, which fits React's `useSyncExternalStore` and Svelte's store contract.
 *
 * Snapshots use structural sharing (`keepUnchanged`), so a view can skip an unchanged part by comparing references.
 *
 * A page must never show a failure as a wait. So every snapshot has `isLoading` and `error`, and `LiveValue` sets them at each failure.
 */
import { closingOf } from "../endpoint/closing.js";
import type { Endpoint } from "../endpoint/endpoint.js";
import { ConclaveError, hasCode, storageFull } from "../rules/errors.js";
import type { EndpointEvent } from "../rules/events.js";
import { describeError } from "../rules/util/foreign_error.js";
import { tagOf } from "../rules/util/kinds.js";
import { bindMembers } from "../rules/util/proxy.js";
import { CoalescingTask } from "../rules/util/coalescing_task.js";
import type { LoadState } from "./rules/load_state.js";

/** A value that is kept current while it has a subscriber. */
export interface Live<T extends LoadState> {
  /** Returns the latest snapshot. It is the same object until something in it changes, and so is each of its parts. */
  get(): T;
  /** Calls `listener` at once with the latest snapshot, and then with each new one. Returns the function that stops it. */
  subscribe(listener: (value: T) => void): () => void;
  /** Reads the store now, and resolves with the snapshot. It needs no subscriber. */
  load(): Promise<T>;
}

type Fields = Record<string, unknown>;

/** What `keepUnchanged` has returned in place of an object. A read that gives that object again, such as a cached row, costs no comparison. */
const results = /* @__PURE__ */ new WeakMap<object, object>();

/** The field by which an item of a list is found again after it has moved. */
function identityOf(item: unknown): unknown {
  const { key, address } = Object(item) as Fields;
  return key ?? address;
}

/** Returns a value equal to `next`, in which every unchanged array and plain object is the one from `previous`. */
export function keepUnchanged<T>(previous: unknown, next: T): T {
  if (previous === next || typeof next !== "object" || next === null) return next;
  if (Array.isArray(previous) && Array.isArray(next)) return keepItems(previous, next) as T;
  if (previous !== undefined && results.get(next) === previous) return previous as T;
  if (tagOf(previous) !== "Object" || tagOf(next) !== "Object") return next;
  const kept = keepFields(previous as Fields, next as Fields);
  if (kept !== next) results.set(next, kept);
  return kept as T;
}

function keepItems(previous: readonly unknown[], next: readonly unknown[]): readonly unknown[] {
  // Most items of a long list stay where they are, and need no index.
  let earlier: Map<unknown, unknown> | undefined;
  const kept = next.map((item, at) => {
    if (item === previous[at]) return item;
    const identity = identityOf(item);
    if (identity === undefined || identity === identityOf(previous[at])) return keepUnchanged(previous[at], item);
    earlier ??= new Map(previous.slice(at).map((moved) => [identityOf(moved), moved]));
    return keepUnchanged(earlier.get(identity), item);
  });
  const equals = (other: readonly unknown[]): boolean =>
    other.length === kept.length && kept.every((item, at) => other[at] === item);
  return [previous, next].find(equals) ?? kept;
}

function keepFields(previous: Fields, next: Fields): Fields {
  const earlierNames = Object.keys(previous);
  const names = Object.keys(next);
  let isSame = names.length === earlierNames.length;
  let kept = next;
  for (const [at, name] of names.entries()) {
    const earlier = earlierNames[at] === name || Object.hasOwn(previous, name) ? previous[name] : undefined;
    const value = keepUnchanged(earlier, next[name]);
    isSame &&= earlierNames[at] === name && value === earlier;
    if (value === next[name]) continue;
    // The copy has every name as its own, so even `__proto__` is set like any other.
    if (kept === next) kept = { ...next };
    kept[name] = value;
  }
  return isSame ? previous : kept;
}

/** How a {@link LiveValue} gets its snapshots. */
export interface LiveOptions<T> {
  readonly initial: T;
  /** What stays if the endpoint fails to open after early reads. By default `initial`. */
  readonly empty?: T;
  /** Makes the next snapshot. */
  read(): Promise<T>;
  /** Runs when the first subscriber comes. Returns what to run when the last one leaves. */
  watch(refresh: () => void): () => void;
}

/** Returns the `watch` of a value that changes with some of the endpoint's events. */
export function watchEvents(
  endpoint: Endpoint,
  isRelevant: (event: EndpointEvent) => boolean,
): LiveOptions<unknown>["watch"] {
  return (refresh) => {
    const stopping = new AbortController();
    const follow = async (): Promise<void> => {
      for await (const event of endpoint.events({ signal: stopping.signal })) if (isRelevant(event)) refresh();
    };
    follow().catch(endpoint.log.onFailure("following the events for a snapshot"));
    return () => stopping.abort();
  };
}

/** Returns `snapshot` with an error. An equal error keeps its identity, so that a repeated failure renders nothing. */
export function withError<T extends LoadState>(snapshot: T, thrown: unknown): T {
  const error =
    thrown instanceof ConclaveError ? thrown : new ConclaveError("internal", describeError(thrown), { cause: thrown });
  const isSame = snapshot.error?.code === error.code && snapshot.error.message === error.message;
  return { ...snapshot, isLoading: false, error: isSame ? snapshot.error : error };
}

/**
 * Implements {@link Live}. If a read or the endpoint fails, the snapshot gets the `error`, and `load` rejects. It keeps its data, unless that
 * was read early from an endpoint that has not opened.
 */
export class LiveValue<T extends LoadState> implements Live<T> {
  #value: T;
  readonly #endpoint: Endpoint;
  readonly #options: LiveOptions<T>;
  readonly #reads = new CoalescingTask(() => this.#read());
  readonly #listeners = new Set<() => void>();
  #stopWatching: (() => void) | undefined;
  /** What has ended the endpoint. */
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
    return this.#value;
  }

  subscribe(listener: (value: T) => void): () => void {
    const own = (): void => listener(this.#value);
    // First, so that a listener that throws leaves no subscription behind.
    own();
    this.#listeners.add(own);
    if (this.#stopWatching === undefined) {
      const stop = this.#options.watch(() => this.refresh());
      const following = new AbortController();
      this.#stopWatching = () => {
        following.abort();
        stop();
      };
      void this.#follow(following.signal);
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

  /** Resolves when the reads that were asked for so far have ended. */
  idle(): Promise<unknown> {
    return this.#reads.idle();
  }

  /** Reads the store, for a caller that does not wait. */
  refresh(): void {
    // Expected: the error that the snapshot has now.
    this.#reads.run().catch(() => undefined);
  }

  /** Publishes a snapshot without a read. */
  set(next: T): T {
    const previous = this.#value;
    this.#value = keepUnchanged(previous, next);
    if (this.#value !== previous) {
      // Each on its own, so that a listener's error is reported and stops no other.
      for (const listener of this.#listeners) queueMicrotask(() => this.#listeners.has(listener) && listener());
    }
    return this.#value;
  }

  async #read(): Promise<T> {
    try {
      const next = await this.#options.read();
      // A read can succeed from caches alone.
      if (this.#endpoint.state.connection.isStorageFull) throw storageFull();
      if (this.#failure !== undefined) throw this.#failure;
      return this.set(next);
    } catch (thrown) {
      this.#fail(thrown);
      throw thrown;
    }
  }

  /** Shows when the endpoint pauses for lack of room, when it goes on, and when it ends. */
  async #follow(signal: AbortSignal): Promise<void> {
    let wasFull = false;
    for await (const event of this.#endpoint.events({ signal })) {
      if (event.kind !== "connection") continue;
      if (event.isStorageFull || wasFull) this.refresh();
      wasFull = event.isStorageFull === true;
    }
    if (signal.aborted) return;
    this.#failure = await this.#endpoint.closed;
    this.#fail(await closingOf(this.#endpoint));
  }

  #fail(thrown: unknown): void {
    const isRefused = this.#endpoint.early?.phase === "refused";
    // The app has closed the endpoint, which is no failure of a value that was read.
    if (this.#failure === undefined && hasCode(thrown, "closed") && !this.#value.isLoading && !isRefused) return;
    const before = this.#value.error;
    const { initial, empty = initial } = this.#options;
    const kept = isRefused ? { ...empty, error: before } : this.#value;
    const { error } = this.set(withError(kept, this.#failure ?? thrown));
    // A page may show no error. The others are the app's doing, or are in the log already.
    if (error !== before && error !== this.#failure && hasCode(error, "internal", "corrupt", "persistence-failed"))
      this.#endpoint.log.failed("refreshing a snapshot", error);
  }
}
