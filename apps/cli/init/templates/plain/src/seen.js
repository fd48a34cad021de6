// A post says which rows its author has seen. She can jump past a row, so an unread one counts only when its end has been on the screen.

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
    const ends = new Map(rows.map((row, index) => [items[index].querySelector(".receipt"), row]));
    this.#observer = new IntersectionObserver((entries) => {
      const onScreen = entries.filter(({ isIntersecting }) => isIntersecting).map(({ target }) => ends.get(target));
      for (const { hash } of onScreen) this.#seen.add(hash);
      onChange(onScreen);
    });
    if (rows.length === 0) onChange([]);
    // Nobody reads a hidden tab.
    if (!document.hidden) for (const end of ends.keys()) this.#observer.observe(end);
  }

  /** Returns the rows before the first unseen one, because a post that names a row stands for all rows above it. */
  limit(rows) {
    const end = rows.findIndex(({ hash }) => this.#unread.has(hash) && !this.#seen.has(hash));
    return end === -1 ? rows : rows.slice(0, end);
  }
}
