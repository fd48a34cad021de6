/**
 * The endpoint's store has only keys and values (`Endpoint.values`), and approvals must be found by addressee, state and time. So this is a
 * table with secondary indexes on top of it.
 *
 * An index entry is an ordinary key, so `scan` reads an index as a range of keys. A record and its entries change in one
 * transaction.
 */
import type { ExtendedEndpoint, IndexedValues } from "@conclave/client/extension";

/** An entry of an index. */
export interface IndexEntry {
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
  readonly #values: IndexedValues;
  readonly #layout: Layout<Row>;

  constructor(values: IndexedValues, layout: Layout<Row>) {
    this.#values = values;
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

  /** Like `list`, but a caller that stops early has read few records. */
  async *scan(start: string): AsyncGenerator<Row, undefined> {
    for await (const [, row] of this.#values.scan<Row>(this.#layout.prefix + start, "")) yield row;
  }

  /** Like `Values.update`. */
  change<Changed extends Row | undefined>(name: string, change: (row: Row | undefined) => Changed): Promise<Changed> {
    const { prefix, indexesOf, targetOf } = this.#layout;
    const entriesOf = (row: Row) => new Map(indexesOf(row).map((index) => [index, targetOf(row)]));
    return this.#values.updateIndexed<Row>(prefix + name, change, entriesOf) as Promise<Changed>;
  }
}

/** Yields the entries of an index in order, from the first whose sort key is greater than `after`. `index` is its key prefix. */
export async function* scan(
  endpoint: ExtendedEndpoint,
  index: string,
  after = "",
): AsyncGenerator<IndexEntry, undefined> {
  for await (const [key, target] of endpoint.values.scan<string>(index, index + after))
    yield { sortKey: key.slice(index.length), target };
}

/** The time with which an entry's sort key begins. */
export const timeIn = ({ sortKey }: IndexEntry): number => Number.parseInt(sortKey, 10);

/** The earliest time in an index; `Infinity` if it is empty. */
export async function firstTime(endpoint: ExtendedEndpoint, index: string): Promise<number> {
  const { value } = await scan(endpoint, index).next();
  return value === undefined ? Infinity : timeIn(value);
}
