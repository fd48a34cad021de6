// Tracks which rows the user has seen, because each post records which rows had reached its author. A user can skip
// past a row, so an unread row counts only once it has been on screen.

export class SeenRowTracker {
  /** The hashes of the unread rows. */
  #unread = new Set();
  /** The hashes of the rows that have been on the screen. */
  #seen = new Set();
  #observer;

  /**
   * Starts observing `items`, the elements that display `rows`. Calls `onChange` with the rows that have just come into
   * view, even if there are none.
   */
  watch(rows, items, onChange) {
    this.#unread = new Set(rows.filter(({ isUnread }) => isUnread).map(({ hash }) => hash));
    this.#observer?.disconnect();
    const rowOf = new Map(rows.map((row, index) => [items[index], row]));
    this.#observer = new IntersectionObserver((entries) => {
      const onScreen = entries.filter(({ isIntersecting }) => isIntersecting).map(({ target }) => rowOf.get(target));
      for (const { hash } of onScreen) this.#seen.add(hash);
      onChange(onScreen);
    });
    if (rows.length === 0) onChange([]);
    // Rows in a hidden tab do not count as seen.
    if (!document.hidden) for (const item of rowOf.keys()) this.#observer.observe(item);
  }

  /**
   * Returns the rows before the first one that the user has not seen, because a post that reports its author as having
   * seen a row implies that they saw all the rows above it too.
   */
  takeSeenPrefix(rows) {
    const end = rows.findIndex(({ hash }) => this.#unread.has(hash) && !this.#seen.has(hash));
    return end === -1 ? rows : rows.slice(0, end);
  }
}
