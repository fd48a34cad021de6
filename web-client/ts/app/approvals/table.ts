/**
 * A table with secondary indexes, on top of the endpoint's key-value store (`Endpoint.values`).
 *
 * An index entry is an ordinary key, so `scan` reads an index as a range of keys. A record and its entries change in one
 * transaction.
 */
import type { Endpoint, Values } from "../../endpoint/index.js";

const INDEXES = "approvals/sorted/";

/** An entry of an index. */
export interface Entry {
  /** What follows the index's prefix in the entry's key. */
  readonly sortKey: string;
  /** The name of the record that the entry points to. */
  readonly target: string;
}

/** How one kind of record is stored. */
export interface Layout<Row> {
  readonly prefix: string;
  /** The keys of the entries that a record has. */
  indexesOf(row: Row): readonly string[];
  targetOf(row: Row): string;
}

export class Table<Row> {
  readonly #values: Values;
  readonly #layout: Layout<Row>;

  constructor(endpoint: Endpoint, layout: Layout<Row>) {
    this.#values = endpoint.values;
    this.#layout = layout;
  }

  /** Returns the name of the record that has a value's key, if it is one of this table. */
  nameOf(key: string): string | undefined {
    return key.startsWith(this.#layout.prefix) ? key.slice(this.#layout.prefix.length) : undefined;
  }

  find(name: string): Promise<Row | undefined> {
    return this.#values.get<Row>(this.#layout.prefix + name);
  }

  /** The records whose names begin with `start`. */
  async list(start: string): Promise<Row[]> {
    return (await this.#values.list<Row>(this.#layout.prefix + start)).map(([, row]) => row);
  }

  /** Like `Values.update`. */
  change<Changed extends Row | undefined>(name: string, change: (row: Row | undefined) => Changed): Promise<Changed> {
    const { prefix, indexesOf, targetOf } = this.#layout;
    const entriesOf = (row: Row) => new Map(indexesOf(row).map((index) => [INDEXES + index, targetOf(row)]));
    return this.#values.updateIndexed<Row>(prefix + name, change, entriesOf) as Promise<Changed>;
  }
}

/** Yields the entries of an index in order, from the first whose sort key is greater than `after`. */
export async function* scan(endpoint: Endpoint, index: string, after = ""): AsyncGenerator<Entry, undefined> {
  const prefix = INDEXES + index;
  for await (const [key, target] of endpoint.values.scan<string>(prefix, prefix + after))
    yield { sortKey: key.slice(prefix.length), target };
}

/** The time with which an entry's sort key begins. */
export const timeIn = ({ sortKey }: Entry): number => Number.parseInt(sortKey, 10);
