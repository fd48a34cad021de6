// A post says which rows had reached its author. A user can jump past a row, so an unread one counts only once it has been on the screen.

export class SeenRows {
  /** The hashes of the unread rows. */
  #unread = new Set();
  /** The hashes of the rows that have been on the screen. */
  #seen = new Set();
  #observer;

  /** `items` are the elements of `rows`. Calls `onChange` with the rows that have just been seen, also if there are none. */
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
    // Nobody reads a hidden tab.
    if (!document.hidden) for (const item of rowOf.keys()) this.#observer.observe(item);
  }

  /** Returns the rows before the first unseen one, because a post that names a row stands for all rows above it. */
  limit(rows) {
    const end = rows.findIndex(({ hash }) => this.#unread.has(hash) && !this.#seen.has(hash));
    return end === -1 ? rows : rows.slice(0, end);
  }
}
