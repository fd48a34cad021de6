/**
 * A page can show many conversations, and one new post must not make it read them all again. So this file tells each watcher which
 * conversations an event concerns.
 *
 * An event only causes a read, and is never applied to the data that a page shows. So a tab that has missed events is right again after the
 * next one.
 */
import type { Address } from "../rules/types.js";

/** Selects the conversations that may have changed. */
export type Affected = (address: Address) => boolean;

export const ALL: Affected = () => true;

export function only(changed: Address): Affected {
  return (address) => address === changed;
}

/**
 * - `history`: the certified posts and their deliveries may have changed, so both must be read from the store again.
 * - `status`: only something else has changed, such as an uncertified post, a member or what is unread.
 */
export type Extent = "history" | "status";

type Watcher = (affected: Affected, extent: Extent) => void;

export class Changes {
  readonly #watchers = new Set<Watcher>();

  /** Returns the function that stops it. */
  watch(watcher: Watcher): () => void {
    this.#watchers.add(watcher);
    return () => void this.#watchers.delete(watcher);
  }

  report(affected: Affected, extent: Extent = "status"): void {
    for (const watcher of this.#watchers) watcher(affected, extent);
  }
}
