/**
 * An LRU cache of the ciphertexts that an agent has attached or downloaded, in a database beside its store. A cached file needs no
 * network, and outlasts the deployment's retention. Its key is only in the post.
 *
 * Every tab uses the cache without a lock. The caller checks a file's digest, and no failure here fails a transfer.
 */
import { ConclaveError } from "../../rules/errors.js";
import { errorFields } from "../../rules/log/line.js";
import type { Log } from "../../rules/log/log.js";
import type { Change, Database, Host, Lookup, Row } from "../host/host.js";
import type { Bytes } from "../../rules/content/cipher.js";

/** Beyond either limit, the files that were used least recently are evicted. */
export const CACHE_MAX = { bytes: 256 << 20, files: 1_000 };

const TABLE = "files";
/** A Durable Object refuses a row of 2 MB. */
const ROW_BYTES = 1 << 20;
const INDEX: Lookup = [TABLE, "at", ["index"], 1];

/** The index lists these, the least recently used first. */
type Entry = readonly [digest: string, bytes: number];

/** The name of the database of a store's files. */
export const cacheDatabase = (store: string): string => `${store} files`;

const rowNumbers = (bytes: number): number[] => [...Array(Math.ceil(bytes / ROW_BYTES)).keys()];

const readIndex = ([row]: readonly Row[] = []): Entry[] =>
  row === undefined ? [] : (JSON.parse(new TextDecoder().decode(row[1] as Bytes)) as Entry[]);

const writeIndex = (entries: readonly Entry[]): Change => [
  TABLE,
  INDEX[2],
  new TextEncoder().encode(JSON.stringify(entries)),
];

export class FileCache {
  readonly #host: Host;
  readonly #store: string;
  readonly #log: Log;
  readonly #max: typeof CACHE_MAX;
  /** SQLite refuses a connection's write after that of another. So this tab uses one connection at a time. */
  #previous: Promise<unknown> = Promise.resolve();

  constructor(host: Host, store: string, log: Log, max = CACHE_MAX) {
    this.#host = host;
    this.#store = store;
    this.#log = log;
    this.#max = max;
  }

  /** Returns the bytes that were cached under `digest`, if they have this length. */
  async read(digest: string, length: number): Promise<Bytes | undefined> {
    let found: Bytes | undefined;
    const rows: Lookup = [TABLE, "below", [digest], rowNumbers(length).length];
    await this.#use(false, (database) =>
      database.transact(true, [TABLE], [INDEX, rows], ([index, pieces = []]) => {
        const entries = readIndex(index);
        const entry = entries.find(([cached, bytes]) => cached === digest && bytes === length);
        if (entry === undefined) return [];
        found = new Uint8Array(length);
        for (const [number, [, piece]] of pieces.entries()) found.set(piece as Bytes, number * ROW_BYTES);
        return entry === entries.at(-1) ? [] : [writeIndex([...entries.filter((other) => other !== entry), entry])];
      }),
    );
    return found;
  }

  /** Caches a ciphertext, unless the signal aborts before the write begins. */
  async write(digest: string, sealed: Bytes, signal: AbortSignal): Promise<void> {
    // Expected: a TypeError, in an origin without its own storage.
    const { usage, quota } = await this.#host.usage(this.#store).catch(() => ({ usage: null, quota: null }));
    // The store shares this quota, and cannot work without room.
    if ((usage ?? 0) + sealed.length > (quota ?? Infinity) / 2) return;
    const decide = ([index]: readonly (readonly Row[])[]): Change[] => {
      const entries = [...readIndex(index).filter(([cached]) => cached !== digest), [digest, sealed.length] as const];
      const changes = rowNumbers(sealed.length).map(
        // A view would make IndexedDB store its whole buffer.
        (number): Change => [TABLE, [digest, number], sealed.slice(number * ROW_BYTES, (number + 1) * ROW_BYTES)],
      );
      let total = entries.reduce((sum, [, bytes]) => sum + bytes, 0);
      while (total > this.#max.bytes || entries.length > this.#max.files) {
        const [oldest, bytes] = entries.shift() as Entry;
        changes.push(...rowNumbers(bytes).map((number): Change => [TABLE, [oldest, number]]));
        total -= bytes;
      }
      return [...changes, writeIndex(entries)];
    };
    await this.#use(true, (database) => database.transact(true, [TABLE], [INDEX], decide), signal);
  }

  #use(creates: boolean, work: (database: Database) => Promise<void>, signal?: AbortSignal): Promise<unknown> {
    const name = cacheDatabase(this.#store);
    const run = async (): Promise<void> => {
      // The endpoint may have closed, and its store may have been deleted since.
      if (signal?.aborted === true) return;
      let database = await this.#host.existing(name);
      if (database?.tables.includes(TABLE) !== true) {
        database?.close();
        database = creates ? await this.#host.upgrade(name, 1, [TABLE], () => []) : undefined;
      }
      if (database !== undefined) await work(database).finally(() => database.close());
    };
    this.#previous = this.#previous
      .then(run)
      .catch(async (thrown: unknown) => {
        this.#log.info("file cache skipped", errorFields(thrown));
        if (thrown instanceof ConclaveError && thrown.code === "corrupt") await this.#host.remove(name);
      })
      .catch(this.#log.onFailure("removing the damaged file cache"));
    return this.#previous;
  }
}
