/**
 * A post causes several events, and each makes both its conversation's view and its line in the list read again. But the history grows only
 * once, and reading a post verifies its signatures. So they share these reads, until a history may have changed.
 */
import type { Endpoint } from "../endpoint/endpoint.js";
import type { Address, HistoryEntry } from "../rules/types.js";
import { PromiseCache } from "../rules/util/promise_cache.js";
import type { Affected } from "./changes.js";

/** How many answers of each kind are kept. */
const ANSWERS_MAX = 32;

/** Some posts of a history. */
export interface Excerpt {
  /** Consecutive posts. */
  readonly entries: readonly HistoryEntry[];
  /** The length of the history. */
  readonly total: number;
}

export class Histories {
  readonly #endpoint: Endpoint;
  readonly #latest = new PromiseCache<Address, Excerpt>(ANSWERS_MAX);
  /** A time is stored with its post, so none changes later. */
  readonly #arrivals = new PromiseCache<string, readonly number[]>(ANSWERS_MAX);

  constructor(endpoint: Endpoint) {
    this.#endpoint = endpoint;
  }

  invalidate(affected: Affected): void {
    this.#latest.invalidate(affected);
  }

  /** Returns a history's present length. The first caller after a change chooses which posts come with it, for all callers. */
  latest(address: Address, after: number, limit: number): Promise<Excerpt> {
    return this.#latest.get(address, () => this.read(address, after, limit));
  }

  /** Reads the store. */
  async read(address: Address, after: number, limit: number): Promise<Excerpt> {
    const early = await this.#endpoint.early?.history(address, { after, limit });
    if (early !== undefined) return early;
    const page = await this.#endpoint.history(address, { after, limit });
    // The endpoint keeps only so many cursors for further pages. An unreleased one would push out one of the app's own.
    if (page.next !== undefined) this.#endpoint.releaseHistory(page.next);
    return page;
  }

  /** See `Endpoint.arrivals`. */
  arrivals(address: Address, hashes: string[]): Promise<readonly number[]> {
    return this.#arrivals.get(`${address} ${hashes.join()}`, () => this.#endpoint.arrivals(address, hashes));
  }
}
