/**
 * Notifies watchers of which conversations an event affects, so that a page showing many conversations does not reload
 * them all for one new post.
 */
import type { ViewEvent } from "../owner/raw_events.js";
import type { Address } from "../rules/types.js";

/** A predicate that matches the conversations that may have changed. */
export type AddressFilter = (address: Address) => boolean;

export const MATCH_ALL: AddressFilter = () => true;

export function matchAddress(changed: Address): AddressFilter {
  return (address) => address === changed;
}

/**
 * A change to a conversation's history: the event that describes it, or `unknown` if the history must be reloaded from
 * the store. Watchers are called without a `HistoryChange` if the history itself is unchanged, as when only an
 * uncertified post, a member or the unread state has changed.
 */
export type HistoryChange = ViewEvent | "unknown";

type ChangeWatcher = (affected: AddressFilter, change: HistoryChange | undefined) => void;

export class ChangeNotifier {
  readonly #watchers = new Set<ChangeWatcher>();

  /** Registers a watcher, and returns a function that removes it. */
  watch(watcher: ChangeWatcher): () => void {
    this.#watchers.add(watcher);
    return () => void this.#watchers.delete(watcher);
  }

  notify(affected: AddressFilter, change?: HistoryChange): void {
    for (const watcher of this.#watchers) watcher(affected, change);
  }
}
