/**
 * A page must render again when a conversation or a list changes, whatever its framework is. So each is an observable value with immutable
 * snapshots, which fits React's `useSyncExternalStore` and Svelte's store contract.
 *
 * Snapshots use structural sharing (`keepUnchanged`), so a view can skip an unchanged part by comparing references.
 */
import type { Log } from "../../rules/log/log.js";
import { tagOf } from "../../rules/util/kinds.js";
import { bindMembers } from "../../rules/util/proxy.js";
import { CoalescingTask } from "../../rules/util/coalescing_task.js";

/** A value that is kept current while it has a subscriber. */
export interface Live<T> {
  /** Returns the latest snapshot. It is the same object until something in it changes, and so is each of its parts. */
  get(): T;
  /** Calls `listener` at once with the latest snapshot, and then with each new one. Returns the function that stops it. */
  subscribe(listener: (value: T) => void): () => void;
  /** Reads the store now, and resolves with the snapshot. It needs no subscriber. */
  load(): Promise<T>;
}

/** The field by which an item of a list is found again after it has moved. */
function identityOf(item: unknown): unknown {
  const { key, address, id } = Object(item) as Record<string, unknown>;
  return id ?? key ?? address;
}

/**
 * Returns a value equal to `next`, in which every unchanged array and plain object is the one from `previous`.
 *
 * @internal
 */
export function keepUnchanged<T>(previous: unknown, next: T): T {
  const isArray = Array.isArray(next);
  if (previous === next || tagOf(previous) !== tagOf(next) || !(isArray || tagOf(next) === "Object")) return next;
  const before = Object.entries(previous as object);
  const fields = Object.entries(next as object);
  const nameOf = ([name, value]: [string, unknown]): unknown => (isArray ? identityOf(value) : undefined) ?? name;
  const earlier = new Map(before.map((field) => [nameOf(field), field[1]]));
  const kept = fields.map((field) => [field[0], keepUnchanged(earlier.get(nameOf(field)), field[1])] as const);
  const equals = (other: typeof fields): boolean =>
    other.length === kept.length &&
    kept.every(([name, value], at) => other[at]?.[0] === name && other[at]?.[1] === value);
  if (equals(before)) return previous as T;
  if (equals(fields)) return next;
  return (isArray ? kept.map(([, value]) => value) : Object.fromEntries(kept)) as T;
}

/**
 * Implements {@link Live}. `watch` runs when the first subscriber comes, and returns what to run when the last one leaves. If `read`
 * fails, the snapshot stays, and only `load` reports the error. `load` first waits for `prepare`.
 */
export class LiveValue<T> implements Live<T> {
  #value: T;
  readonly #log: Log;
  readonly #reads: CoalescingTask<T>;
  readonly #watch: (refresh: () => void) => () => void;
  readonly #prepare: (() => Promise<void>) | undefined;
  readonly #listeners = new Set<() => void>();
  #stopWatching: (() => void) | undefined;

  constructor(
    log: Log,
    initial: T,
    read: () => Promise<T>,
    watch: (refresh: () => void) => () => void,
    prepare?: () => Promise<void>,
  ) {
    this.#prepare = prepare;
    bindMembers(this);
    this.#log = log;
    this.#value = initial;
    this.#watch = watch;
    this.#reads = new CoalescingTask(async () => this.set(await read()));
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
      this.#stopWatching = this.#watch(() => this.refresh());
      this.refresh();
    }
    return () => {
      if (!this.#listeners.delete(own) || this.isWatched) return;
      this.#stopWatching?.();
      this.#stopWatching = undefined;
    };
  }

  async load(): Promise<T> {
    if (this.#prepare) await this.#prepare();
    return this.#reads.run();
  }

  /** Reads the store, for a caller that does not wait. */
  refresh(): void {
    this.#reads.run().catch(this.#log.onFailure("refreshing a snapshot"));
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
}
