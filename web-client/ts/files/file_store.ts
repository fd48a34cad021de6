/**
 * Stores an agent's encrypted files in a database next to its store. A file's key is only in its post. Every tab and
 * the store owner use the database without locking, and a reader verifies each file's digest.
 *
 * The table has a header row, one `FileRecord` for each file, and the numbered pieces of each file that is kept.
 */
import type { Database, RowChange, RowKey, RowLookup, RowRange, StorageHost, TableRow } from "../hosts/host.js";
import { ALL_ROWS, rowAt, rowsWithPrefix } from "../hosts/row_lookups.js";
import { filesDatabase } from "../hosts/store_databases.js";
import { encodeUtf8, parseRow } from "../owner/key_value_row_store.js";
import { hasCode } from "../rules/errors.js";
import type { Bytes } from "../rules/util/bytes.js";
import { whenSettled } from "../rules/util/when_settled.js";
import { downloadedBytesOf, type FileRecord, hasRoomFor, isKept, type SealedFile } from "./rules/file_records.js";

const TABLE = "files";
/** The size of the pieces in which a file is stored, one per row. A Durable Object rejects rows of 2 MB or more. */
const PIECE_BYTES = 1 << 20;
/** How often an operation is tried. SQLite rejects a write if another connection has written since it was opened. */
const ATTEMPTS_MAX = 5;

const HEADER_KEY: RowKey = ["header"];
const RECORD_SCOPE = "record";
/** The rows of all records. A digest is ASCII. */
export const RECORD_ROWS: RowRange = { table: TABLE, after: [RECORD_SCOPE], end: [RECORD_SCOPE, "\x80"] };
/** The key of the row in which release 0.9.0 and earlier listed all files, as `[digest, length]` tuples. */
const INDEX_KEY: RowKey = ["index"];

interface Header {
  readonly version: 1;
  readonly downloadedBytes: number;
}

type FoundRows = readonly (readonly TableRow[])[];

const jsonRow = (key: RowKey, value: Header | FileRecord): RowChange => [TABLE, key, encodeUtf8(JSON.stringify(value))];
const recordKey = ({ digest, length }: SealedFile): RowKey => [RECORD_SCOPE, digest, length];
const recordRow = (record: FileRecord): RowChange => jsonRow(recordKey(record), record);
const recordsOf = (digest: string): RowLookup => rowsWithPrefix(TABLE, [RECORD_SCOPE, digest], ALL_ROWS);
const parseRecords = (found: FoundRows): FileRecord[] => found.flat().flatMap((row) => parseRow<FileRecord>(row) ?? []);
const downloadedIn = (rows: readonly TableRow[] = []): number => parseRow<Header>(rows[0])?.downloadedBytes ?? 0;
const headerRow = (downloadedBytes: number): RowChange => jsonRow(HEADER_KEY, { version: 1, downloadedBytes });
const sumDownloaded = (records: readonly FileRecord[]): number =>
  records.reduce((sum, record) => sum + downloadedBytesOf(record), 0);

/** Returns the changes that store a file's pieces or, without `sealed`, delete them. */
function pieceChanges({ digest, length }: SealedFile, sealed?: Bytes): RowChange[] {
  return Array.from({ length: Math.ceil(length / PIECE_BYTES) }, (_, number) => [
    TABLE,
    [digest, number],
    sealed?.subarray(number * PIECE_BYTES, (number + 1) * PIECE_BYTES),
  ]);
}

/** Replaces an earlier release's index with a record for each of its files. */
function migrateIndex([index]: FoundRows): RowChange[] {
  const listed = parseRow<[digest: string, length: number][]>(index?.[0]);
  if (listed === undefined) return [];
  const records = listed.map(([digest, length]): FileRecord => ({ digest, length, state: "inherited" }));
  return [...records.map(recordRow), headerRow(sumDownloaded(records)), [TABLE, INDEX_KEY]];
}

export class FileStore {
  readonly #host: StorageHost;
  readonly #store: string;
  readonly #ended: AbortSignal;
  /** The tail of the queue of operations, which run one at a time. */
  #previous: Promise<unknown> = Promise.resolve();
  #isMigrated = false;

  /** No operation starts after `ended` has aborted, because the store may have been deleted by then. */
  constructor(host: StorageHost, store: string, ended: AbortSignal) {
    this.#host = host;
    this.#store = store;
    this.#ended = ended;
  }

  /** Returns the bytes that are stored under a file's digest, unverified, unless they have another length. */
  async read({ digest, length }: SealedFile): Promise<Bytes | undefined> {
    const [rows = []] = await this.#query([rowsWithPrefix(TABLE, [digest], ALL_ROWS)]);
    const pieces = rows.map(([, piece]) => piece as Bytes);
    if (pieces.reduce((sum, piece) => sum + piece.length, 0) !== length) return undefined;
    const bytes = new Uint8Array(length);
    for (const [number, piece] of pieces.entries()) bytes.set(piece, number * PIECE_BYTES);
    return bytes;
  }

  /** Returns the records of the files with these digests, or of all files. */
  async records(digests?: readonly string[]): Promise<FileRecord[]> {
    return parseRecords(
      await this.#query(digests?.map(recordsOf) ?? [rowsWithPrefix(TABLE, [RECORD_SCOPE], ALL_ROWS)]),
    );
  }

  /** Returns whether a download of this length may be kept. */
  async hasRoomFor(length: number): Promise<boolean> {
    const [header] = await this.#query([rowAt(TABLE, HEADER_KEY)]);
    // Expected: `usage` rejects with a TypeError in an origin without its own storage, whose quota is then unknown.
    const storage = await this.#host.usage(this.#store).catch(() => ({ usage: null, quota: null }));
    return hasRoomFor(length, downloadedIn(header), storage);
  }

  /** Stores a record together with its file's bytes, if there are any. A file that is kept already keeps its record. */
  write(record: FileRecord, sealed?: Bytes): Promise<void> {
    return this.#transact("create", [rowAt(TABLE, HEADER_KEY), rowAt(TABLE, recordKey(record))], ([header, known]) => {
      const pieces = sealed ? pieceChanges(record, sealed) : [];
      if (isKept(parseRow<FileRecord>(known?.[0]))) return pieces;
      return [...pieces, recordRow(record), headerRow(downloadedIn(header) + downloadedBytesOf(record))];
    });
  }

  /** Deletes the files with these digests, except those whose records `isSpared` accepts. */
  async delete(digests: Iterable<string>, isSpared = (_: FileRecord): boolean => false): Promise<void> {
    const lookups = Array.from(new Set(digests), recordsOf);
    if (lookups.length === 0) return;
    await this.#transact("write", [rowAt(TABLE, HEADER_KEY), ...lookups], ([header, ...found]) => {
      const deleted = parseRecords(found).filter((record) => !isSpared(record));
      if (deleted.length === 0) return [];
      return [
        ...deleted.filter(isKept).flatMap((record) => pieceChanges(record)),
        ...deleted.map((record): RowChange => [TABLE, recordKey(record)]),
        headerRow(downloadedIn(header) - sumDownloaded(deleted)),
      ];
    });
  }

  /** Resolves once all operations so far have finished. */
  whenIdle(): Promise<unknown> {
    return this.#previous;
  }

  async #query(lookups: readonly RowLookup[]): Promise<FoundRows> {
    const results: FoundRows[] = [];
    await this.#transact("read", lookups, (found) => (results.push(found), []));
    return results.pop() ?? [];
  }

  /** Runs a transaction after the earlier ones. If the database does not exist, only `create` does anything. */
  #transact(
    mode: "read" | "write" | "create",
    lookups: readonly RowLookup[],
    decide: (found: FoundRows) => RowChange[],
  ): Promise<void> {
    const attempt = async (number: number): Promise<void> => {
      this.#ended.throwIfAborted();
      let database: Database | undefined;
      try {
        database = await this.#open(mode === "create");
        if (!this.#isMigrated) await database?.transact(true, [TABLE], [rowAt(TABLE, INDEX_KEY)], migrateIndex);
        this.#isMigrated = true;
        return await database?.transact(mode !== "read", [TABLE], lookups, decide);
      } catch (thrown) {
        if (number === ATTEMPTS_MAX || !hasCode(thrown, "closed")) throw thrown;
      } finally {
        database?.close();
      }
      return attempt(number + 1);
    };
    const result = this.#previous.then(() => attempt(1));
    this.#previous = whenSettled(result);
    return result;
  }

  async #open(creates: boolean): Promise<Database | undefined> {
    const name = filesDatabase(this.#store);
    const database = await this.#host.existing(name);
    if (database?.tables.includes(TABLE)) return database;
    database?.close();
    return creates ? this.#host.upgrade(name, 1, [TABLE], () => []) : undefined;
  }
}
