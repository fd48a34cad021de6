/**
 * An LRU cache of the encrypted files that an agent has attached or downloaded, in a database next to its store. It
 * keeps files available while the device is offline and after the deployment has deleted them. The cache holds only
 * ciphertext; a file's key is stored only in its post.
 *
 * Every tab uses the cache without locking. The caller verifies each file's digest, and a cache failure never fails a
 * transfer.
 */
import { ConclaveError } from "../../rules/errors.js";
import { errorFields } from "../../rules/log/line.js";
import type { Log } from "../../rules/log/log.js";
import type { RowChange, Database, TransactionCallback, StorageHost, RowKey, TableRow } from "../../hosts/host.js";
import { rowAt, rowsWithPrefix } from "../../hosts/row_lookups.js";
import type { Bytes } from "../../rules/util/bytes.js";
import { cacheDatabase } from "../../hosts/store_databases.js";

/**
 * The limits on the total size and number of files in each of the cache's two sections. When either is exceeded, the
 * section's least recently used files are evicted.
 */
export const CACHE_MAX = { bytes: 256 << 20, files: 1_000 };

const TABLE = "files";
/** The size of the pieces in which a file is stored, one per row. A Durable Object rejects rows of 2 MB or more. */
const PIECE_BYTES = 1 << 20;

/** The key of the index row, which lists the cached files, least recently used first. */
const INDEX_KEY: RowKey = ["index"];
/** Returns the key prefix shared by a file's rows. A file is stored as numbered pieces, one per row. */
const filePrefix = (digest: string): RowKey => [digest];
const pieceKey = (digest: string, number: number): RowKey => [digest, number];

/**
 * A section of the cache. Downloaded pictures have their own, because a chat loads them without being asked, and they
 * must not evict files that the deployment may have deleted since. All other files have no named section.
 */
type Section = "pictures" | undefined;

interface CachedFile {
  readonly section: Section;
  readonly digest: string;
  readonly bytes: number;
}

interface OperationOptions {
  /** Whether to create the cache's database if it is missing. Otherwise, the operation is skipped. */
  readonly creates: boolean;
  readonly signal?: AbortSignal;
}

/** The cache's index in its stored JSON form. */
type StoredIndex = readonly (readonly [digest: string, bytes: number, section?: Section])[];

const pieceCount = (bytes: number): number => Math.ceil(bytes / PIECE_BYTES);

function readIndex([row]: readonly TableRow[] = []): CachedFile[] {
  if (row === undefined) return [];
  const [, json] = row;
  const stored = JSON.parse(new TextDecoder().decode(json as Bytes)) as StoredIndex;
  return stored.map(([digest, bytes, section]) => ({ digest, bytes, section }));
}

function indexWriteChange(files: readonly CachedFile[]): RowChange {
  const stored: StoredIndex = files.map(({ digest, bytes, section }) =>
    section ? [digest, bytes, section] : [digest, bytes],
  );
  return [TABLE, INDEX_KEY, new TextEncoder().encode(JSON.stringify(stored))];
}

function pieceWriteChanges(digest: string, sealed: Bytes): RowChange[] {
  return Array.from({ length: pieceCount(sealed.length) }, (_, number) => {
    // Copy the bytes, because given a `subarray` view, IndexedDB would store the whole underlying buffer.
    const piece = sealed.slice(number * PIECE_BYTES, (number + 1) * PIECE_BYTES);
    return [TABLE, pieceKey(digest, number), piece];
  });
}

function pieceDeleteChanges({ digest, bytes }: CachedFile): RowChange[] {
  return Array.from({ length: pieceCount(bytes) }, (_, number) => [TABLE, pieceKey(digest, number)]);
}

export class FileCache {
  readonly #host: StorageHost;
  readonly #store: string;
  readonly #log: Log;
  readonly #max: typeof CACHE_MAX;
  /**
   * The tail of this tab's queue of cache operations. They run one at a time, because SQLite rejects a connection's
   * write if another connection has written in the meantime.
   */
  #previous: Promise<unknown> = Promise.resolve();

  constructor(host: StorageHost, store: string, log: Log, max = CACHE_MAX) {
    this.#host = host;
    this.#store = store;
    this.#log = log;
    this.#max = max;
  }

  /** Returns the bytes cached under `digest`, or `undefined` if there is no such file of exactly `length` bytes. */
  async read(digest: string, length: number): Promise<Bytes | undefined> {
    let found: Bytes | undefined;
    const lookups = [rowAt(TABLE, INDEX_KEY), rowsWithPrefix(TABLE, filePrefix(digest), pieceCount(length))];
    await this.#withDatabase({ creates: false }, (database) =>
      database.transact(true, [TABLE], lookups, ([index, pieces = []]) => {
        const files = readIndex(index);
        const file = files.find((cached) => cached.digest === digest && cached.bytes === length);
        if (file === undefined) return [];
        found = new Uint8Array(length);
        for (const [number, [, piece]] of pieces.entries()) found.set(piece as Bytes, number * PIECE_BYTES);
        return file === files.at(-1) ? [] : [indexWriteChange([...files.filter((other) => other !== file), file])];
      }),
    );
    return found;
  }

  /** Caches a ciphertext, unless the signal aborts before the write starts. */
  async write(digest: string, sealed: Bytes, signal: AbortSignal, section?: Section): Promise<void> {
    // Expected: `usage` rejects with a TypeError in an origin without its own storage. The quota is then treated as
    // unlimited.
    const { usage, quota } = await this.#host.usage(this.#store).catch(() => ({ usage: null, quota: null }));
    // The store shares this quota and cannot work without free space, so never fill more than half of it.
    if ((usage ?? 0) + sealed.length > (quota ?? Infinity) / 2) return;
    const decide: TransactionCallback = ([index]) => {
      const others = readIndex(index).filter((cached) => cached.digest !== digest);
      const files = [
        ...others.filter((cached) => cached.section === section),
        { digest, bytes: sealed.length, section },
      ];
      const changes = pieceWriteChanges(digest, sealed);
      let total = files.reduce((sum, { bytes }) => sum + bytes, 0);
      while (total > this.#max.bytes || files.length > this.#max.files) {
        const oldest = files.shift() as CachedFile;
        changes.push(...pieceDeleteChanges(oldest));
        total -= oldest.bytes;
      }
      return [...changes, indexWriteChange([...others.filter((cached) => cached.section !== section), ...files])];
    };
    await this.#withDatabase({ creates: true, signal }, (database) =>
      database.transact(true, [TABLE], [rowAt(TABLE, INDEX_KEY)], decide),
    );
  }

  /** Deletes the files with these digests. Unlike `read` and `write`, it rejects if the cache fails. */
  delete(digests: ReadonlySet<string>): Promise<void> {
    const decide: TransactionCallback = ([index]) => {
      const files = readIndex(index);
      const deleted = files.filter(({ digest }) => digests.has(digest));
      if (deleted.length === 0) return [];
      return [
        ...deleted.flatMap(pieceDeleteChanges),
        indexWriteChange(files.filter(({ digest }) => !digests.has(digest))),
      ];
    };
    return this.#enqueue({ creates: false }, (database) =>
      database.transact(true, [TABLE], [rowAt(TABLE, INDEX_KEY)], decide),
    );
  }

  /** Runs `work` like `#enqueue`, but never rejects. */
  #withDatabase(options: OperationOptions, work: (database: Database) => Promise<void>): Promise<unknown> {
    void this.#enqueue(options, work);
    return this.#previous;
  }

  /** Runs `work` on the cache's database once this tab's earlier operations have finished. Logs any failure. */
  #enqueue({ creates, signal }: OperationOptions, work: (database: Database) => Promise<void>): Promise<void> {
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
    const result = this.#previous.then(run);
    this.#previous = result
      .catch(async (thrown: unknown) => {
        this.#log.info("file cache skipped", errorFields(thrown));
        if (thrown instanceof ConclaveError && thrown.code === "corrupt") await this.#host.remove(name);
      })
      .catch(this.#log.failureHandler("removing the damaged file cache"));
    return result;
  }
}
