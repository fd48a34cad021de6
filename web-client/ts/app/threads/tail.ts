/** A cache of the newest posts in one conversation's history, as a sliding window. Each post is read and verified only once. */
import { type Endpoint, HISTORY_PAGE_MAX } from "../../endpoint/index.js";
import type { Address, HistoryEntry } from "../../rules/types.js";
import { settlementOf } from "../../rules/util/settlement.js";

export class Tail {
  readonly #endpoint: Endpoint;
  readonly #address: Address;
  /** Consecutive posts. */
  #entries: readonly HistoryEntry[] = [];
  #reading: Promise<unknown> = Promise.resolve();

  constructor(endpoint: Endpoint, address: Address) {
    this.#endpoint = endpoint;
    this.#address = address;
  }

  /** The position of the first post that was read; `undefined` if there was none. */
  get start(): number | undefined {
    return this.#entries[0]?.position;
  }

  /** Returns the posts from position `start` to before `end`, and forgets the others. Calls run one at a time. */
  read(start: number, end: number): Promise<readonly HistoryEntry[]> {
    const reading = this.#reading.then(async () => {
      const kept = this.#entries.filter(({ position }) => position >= start && position < end);
      const first = kept[0]?.position ?? end;
      const [older, newer] = [await this.#fetch(start, first), await this.#fetch(first + kept.length, end)];
      return (this.#entries = [...older, ...kept, ...newer]);
    });
    this.#reading = settlementOf(reading);
    return reading;
  }

  async #fetch(start: number, end: number): Promise<HistoryEntry[]> {
    const entries: HistoryEntry[] = [];
    for (let after = Math.max(0, start); after < end; after += HISTORY_PAGE_MAX) {
      const limit = Math.min(end - after, HISTORY_PAGE_MAX);
      const page = await this.#endpoint.history(this.#address, { after, limit });
      // An unreleased continuation would push out one of the app's own.
      if (page.next !== undefined) this.#endpoint.releaseHistory(page.next);
      entries.push(...page.entries);
    }
    return entries;
  }
}
