/**
 * A page can show many conversations, and one new post must not make it read them all again. So this file tells each watcher which
 * conversations an event concerns.
 *
 * An event only causes a read, and is never applied to the data that a page shows. So a tab that has missed events is right again after the
 * next one.
 */
import type { Address } from "../../rules/types.js";

/** Selects the conversations that may have changed. */
export type Affected = (address: Address) => boolean;

export const ALL: Affected = () => true;

export function only(changed: Address): Affected {
  return (address) => address === changed;
}

export class Changes {
  readonly #watchers = new Set<(affected: Affected) => void>();

  /** Returns the function that stops it. */
  watch(watcher: (affected: Affected) => void): () => void {
    this.#watchers.add(watcher);
    return () => void this.#watchers.delete(watcher);
  }

  report(affected: Affected): void {
    for (const watcher of this.#watchers) watcher(affected);
  }
}
