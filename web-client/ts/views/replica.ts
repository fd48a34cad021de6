/**
 * A tab's copy of one view's state, which the store owner keeps up to date (`conversations/watch.ts`). It is the only
 * stored data that a view holds, and it never has to be invalidated: a new owner or a lost message brings a new state.
 */
import type { ConversationQuery, ListQuery, ViewChange, ViewQuery } from "../conversations/rules/served.js";
import type { EndpointInternals } from "../endpoint/internals.js";
import { applyPatch } from "../rules/util/patch.js";
import { reuseUnchanged } from "../rules/util/reuse_unchanged.js";
import { deserializeError } from "../wasm/core_errors.js";

export class Replica<Query extends ConversationQuery | ListQuery, State extends object> {
  readonly #internals: Pick<EndpointInternals, "client" | "early">;
  readonly #id = crypto.randomUUID();
  readonly #listeners = new Set<() => void>();
  readonly #resume: (query: Query, state: State) => Query;
  #query: Query;
  #serial = 1;
  #state: State | undefined;
  /** The latest message of the running watch, or `undefined` if there has been none. */
  #latest: ViewChange<State> | undefined;
  #stopWatching: (() => void) | undefined;

  /** `resume` returns the query that continues an answered one, for a store owner that has not seen it. */
  constructor(
    internals: Pick<EndpointInternals, "client" | "early">,
    query: Query,
    resume = (answered: Query, _state: State): Query => answered,
  ) {
    this.#internals = internals;
    this.#query = query;
    this.#resume = resume;
  }

  /** The query that describes the current state, or that has yet to be answered. */
  get query(): Query {
    return this.#query;
  }

  /**
   * Returns the current state, or `undefined` until the store owner has sent one.
   *
   * @throws the error that has kept the store owner from reading the view.
   */
  current(): State | undefined {
    if (this.#latest && "failure" in this.#latest) throw deserializeError(this.#latest.failure);
    return this.#latest && this.#state;
  }

  /** Whether the state is only the first part of one that is still being read. */
  get isPartial(): boolean {
    return this.#latest?.serial === 0;
  }

  /** Keeps the state up to date and calls `listener` after each change, until the returned function is called. */
  follow(listener = (): void => undefined): () => void {
    this.#listeners.add(listener);
    this.#stopWatching ??= this.#internals.client.watchView(
      () => this.#toViewQuery(),
      (change) => this.#apply(change as ViewChange<State>),
    );
    return () => {
      if (!this.#listeners.delete(listener) || this.#listeners.size > 0) return;
      this.#stopWatching?.();
      this.#stopWatching = this.#latest = undefined;
    };
  }

  /** Replaces the query, and resolves with a state that was read after this call. */
  async load(query: Query = this.#query): Promise<State> {
    this.#query = query;
    const serial = ++this.#serial;
    const stop = this.follow();
    try {
      // The answer precedes the response. If it was lost, the next message reveals that and restarts the watch.
      while ((this.#latest?.serial ?? 0) < serial)
        await this.#internals.client.call("updateView", [this.#toViewQuery()]);
      return this.current() as State;
    } finally {
      stop();
    }
  }

  #toViewQuery(): ViewQuery {
    const acceptsUnverified = this.#internals.early?.phase === "checking";
    return { ...this.#query, id: this.#id, serial: this.#serial, acceptsUnverified };
  }

  #apply(change: ViewChange<State>): void {
    this.#latest = change;
    if ("patch" in change) {
      this.#state = reuseUnchanged(this.#state, applyPatch(this.#state, change.patch));
      if (change.serial === this.#serial) this.#query = this.#resume(this.#query, this.#state);
    }
    for (const listener of this.#listeners) listener();
  }
}
