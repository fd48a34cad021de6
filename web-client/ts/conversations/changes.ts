/**
 * A page can show many conversations, and one new post must not make it read them all again. So this file tells each watcher which
 * conversations an event concerns.
 */
import type { ViewEvent } from "../owner/messages.js";
import type { Address } from "../rules/types.js";

/** Selects the conversations that may have changed. */
export type Affected = (address: Address) => boolean;

export const ALL: Affected = () => true;

export function only(changed: Address): Affected {
  return (address) => address === changed;
}

/**
 * What has happened to a history: the event that says so, or `unknown` if it must be read from the store again. It is absent if only
 * something else has changed, such as an uncertified post, a member or what is unread.
 */
export type HistoryChange = ViewEvent | "unknown";

type ChangeWatcher = (affected: Affected, change: HistoryChange | undefined) => void;

export class Changes {
  readonly #watchers = new Set<ChangeWatcher>();

  /** Returns the function that stops it. */
  watch(watcher: ChangeWatcher): () => void {
    this.#watchers.add(watcher);
    return () => void this.#watchers.delete(watcher);
  }

  report(affected: Affected, change?: HistoryChange): void {
    for (const watcher of this.#watchers) watcher(affected, change);
  }
}
