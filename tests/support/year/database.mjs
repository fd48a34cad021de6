// @ts-nocheck
// An in-memory `Database` that supports the single table of the values and the citations of files.

/**
 * Joins a key's parts into one string. No part contains a NUL character, so the strings sort in the same order as the
 * keys.
 */
const textOf = (key) => key.join("\0");

export class MemoryDatabase {
  #rows = new Map();
  #sorted = [];

  async transact(_isWrite, _tables, lookups, decide) {
    for (const [, key, value] of decide(lookups.map((lookup) => this.#find(lookup))) ?? []) this.#write(key, value);
  }

  /** Reads an entry of `Endpoint.values` synchronously, so that a checker can inspect it without side effects. */
  peek(key) {
    const row = this.#rows.get(textOf(["note", key]));
    return row && JSON.parse(Buffer.from(row[1]));
  }

  /** Returns the keys stored in `Endpoint.values`. */
  keys() {
    return this.#sorted.flatMap((text) => (text.startsWith("note\0") ? text.slice("note\0".length) : []));
  }

  /** Returns the entries of `Endpoint.values` as `[key, bytes]` pairs. */
  entries() {
    return this.keys().map((key) => [key, this.#rows.get(textOf(["note", key]))[1]]);
  }

  #find([, kind, key, limit, end]) {
    const text = textOf(key);
    if (kind === "at") return this.#rows.has(text) ? [this.#rows.get(text)] : [];
    if (kind === "below") return this.#find([undefined, "after", key, limit, [...key, "\uffff"]]);
    const start = this.#indexAfter(text);
    const texts = this.#sorted.slice(start, start + limit).filter((one) => !end || one < textOf(end));
    return texts.map((one) => this.#rows.get(one));
  }

  #write(key, value) {
    const text = textOf(key);
    if (value === undefined) {
      if (this.#rows.delete(text)) this.#sorted.splice(this.#indexAfter(text) - 1, 1);
      return;
    }
    if (!this.#rows.has(text)) this.#sorted.splice(this.#indexAfter(text), 0, text);
    this.#rows.set(text, [key, value]);
  }

  #indexAfter(text) {
    let low = 0;
    let high = this.#sorted.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#sorted[middle] > text) high = middle;
      else low = middle + 1;
    }
    return low;
  }
}
