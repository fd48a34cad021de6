/**
 * Replaces a store's rows with encrypted frames, and back. Start at `sealRows` and `unsealRows`.
 *
 * The frames and the marker are rows of the store itself. One transaction therefore switches between the readable and
 * the sealed form, and the store's fence keeps a tab that was suspended from touching either. Without the marker the
 * rows count, and with it the frames do, so both functions can start again after being interrupted anywhere.
 */
import { RECORD_ROWS } from "../../files/file_store.js";
import { deletingRange } from "../../hosts/browser/indexed_db.js";
import { TERM_KEY } from "../../hosts/browser/store_fence.js";
import type { Database, RowChange, RowKey, RowRange } from "../../hosts/host.js";
import { readRange, type TableChunk, toChanges } from "../../hosts/keys/database_copy.js";
import {
  deriveFrameKey,
  EMPTY_FRAME,
  encodePage,
  frameCipher,
  parsePage,
  SALT_BYTES,
} from "../../hosts/keys/frames.js";
import { readRows } from "../../hosts/row_access.js";
import { rowAt } from "../../hosts/row_lookups.js";
import { encodeUtf8, parseRow, TABLE } from "../../owner/key_value_row_store.js";
import { VALUES_VERSION_KEY } from "../../owner/key_value_schema_version.js";
import { MARKER_KEY, SEALING_KEY_KEY, type StoredSealingKey } from "../../owner/sealing_rows.js";
import { ConclaveError } from "../../rules/errors.js";
import { fromBase64url, toBase64url } from "../../rules/util/base64url.js";
import type { Bytes } from "../../rules/util/bytes.js";

/** A store's open databases. The caller must own the store. */
export interface StoreDatabases {
  readonly store: Database;
  /** The backup that precedes a migration. */
  readonly backup?: Database | undefined;
  readonly files?: Database | undefined;
  /** Rejects if another tab has taken the store. Only the transactions of `store` check that by themselves. */
  confirmOwnership(): Promise<void> | undefined;
}

/** The name by which a frame refers to one of the databases. */
type Part = "store" | "backup" | "files";

interface Marker {
  readonly version: number;
  /** In base64url. */
  readonly salt: string;
  /** The hash of the id of the user whose login opens the store. */
  readonly principalId: string;
}

const MARKER_VERSION = 1;
const KEY_CONTEXT = "conclave/v1/sealed-store";
/** How many bytes of a table's frames are collected for one transaction, because each one waits for the disk. */
const BATCH_BYTES = 1 << 20;

const frameKey = (number: number): RowKey => [...MARKER_KEY, number];
/** Sorts after every frame, because numbers sort before strings. */
const AFTER_FRAMES: RowKey = [...MARKER_KEY, ""];
const FRAMES: RowRange = { table: TABLE, after: MARKER_KEY, end: AFTER_FRAMES };

/**
 * The rows that stay readable. An earlier release refuses the store because of the first, instead of registering a new
 * device in it. The second is the fence, and `Endpoint.deleteStore` checks the third.
 */
const READABLE_KEYS: readonly RowKey[] = [VALUES_VERSION_KEY, TERM_KEY, ["addresses"]];

/** Returns the rows of a database that are sealed. Files are encrypted already, but their records name users. */
function sealedRanges(part: Part, { tables }: Database): RowRange[] {
  if (part === "files") return tables.includes(RECORD_ROWS.table) ? [RECORD_ROWS] : [];
  return tables.flatMap((table): RowRange[] =>
    part === "store" && table === TABLE
      ? [
          { table, end: MARKER_KEY },
          { table, after: AFTER_FRAMES },
        ]
      : [{ table }],
  );
}

const readJson = async <T>(store: Database, key: RowKey): Promise<T | undefined> =>
  parseRow<T>((await readRows(store, rowAt(TABLE, key)))[0]);

const write = (database: Database, changes: readonly RowChange[]): Promise<void> =>
  database.transact(true, database.tables, [], () => changes);

const deriveKey = (sealingKey: Bytes, { salt }: Marker): Promise<CryptoKey> =>
  deriveFrameKey(sealingKey, {
    name: "HKDF",
    hash: "SHA-256",
    salt: fromBase64url(salt),
    info: encodeUtf8(KEY_CONTEXT) as Bytes,
  });

/** Seals the store with its stored key, or finishes doing so. Does nothing to a readable store that has no key. */
export async function sealRows(databases: StoreDatabases): Promise<void> {
  const { store } = databases;
  const marker = (await readJson<Marker>(store, MARKER_KEY)) ?? (await writeVerifiedFrames(databases));
  if (marker === undefined) return;
  const lookups = READABLE_KEYS.map((key) => rowAt(TABLE, key));
  await store.transact(true, store.tables, lookups, (readable) => [
    ...sealedRanges("store", store).map(deletingRange),
    ...readable.flat().map(([key, value]): RowChange => [TABLE, key, value]),
    [TABLE, MARKER_KEY, encodeUtf8(JSON.stringify(marker))],
  ]);
  for (const part of ["backup", "files"] as const) {
    const database = databases[part];
    if (database === undefined || database.tables.length === 0) continue;
    await databases.confirmOwnership();
    await write(database, sealedRanges(part, database).map(deletingRange));
  }
}

/**
 * Restores the rows of a sealed store with the key of the user who is logged in.
 *
 * @throws {@link ConclaveError} `wrong-store`, `sealed` or `newer-schema` before anything has changed, or else
 *   `corrupt` or a database error.
 */
export async function unsealRows(databases: StoreDatabases, sealingKey: Bytes, principalId: string): Promise<void> {
  const { store } = databases;
  const marker = await readJson<Marker>(store, MARKER_KEY);
  if (marker === undefined) return;
  if (marker.version !== MARKER_VERSION)
    throw new ConclaveError("newer-schema", "a newer release sealed this store: update the package");
  if (marker.principalId !== principalId) throw new ConclaveError("wrong-store", "this store belongs to another user");
  let pages = 0;
  for await (const [part, page] of readFrames(store, await deriveKey(sealingKey, marker))) {
    pages += 1;
    const database = databases[part];
    // Somebody has deleted the backup or the files, so there is nothing left for these rows to describe.
    if (!database?.tables.includes(page.table)) continue;
    await databases.confirmOwnership();
    // The term may have changed since, and the other readable rows have not.
    const isTerm = (key?: RowKey): boolean => part === "store" && page.table === TABLE && `${key}` === `${TERM_KEY}`;
    await write(
      database,
      toChanges(page).filter(([, key]) => !isTerm(key)),
    );
  }
  // Name each frame, because a snapshot in memory cannot delete a range. The first and the last hold no page.
  const frames = Array.from({ length: pages + 2 }, (_, number): RowChange => [TABLE, frameKey(number)]);
  await write(store, [...frames, [TABLE, MARKER_KEY]]);
}

/** Copies the rows into frames and reads those back. Returns their marker, or `undefined` if the store has no key. */
async function writeVerifiedFrames(databases: StoreDatabases): Promise<Marker | undefined> {
  const { store } = databases;
  const stored = await readJson<StoredSealingKey>(store, SEALING_KEY_KEY);
  if (stored === undefined) return undefined;
  if (stored.version !== 1)
    throw new ConclaveError("newer-schema", "a newer release wrote this store's sealing key: update the package");
  const salt = toBase64url(crypto.getRandomValues(new Uint8Array(SALT_BYTES)));
  const marker = { version: MARKER_VERSION, salt, principalId: stored.principalId };
  const key = await deriveKey(fromBase64url(stored.key), marker);
  const discardFrames = (): Promise<void> => write(store, [deletingRange(FRAMES)]);
  await discardFrames();
  try {
    await writeFrames(databases, key);
    for await (const _ of readFrames(store, key));
    return marker;
  } catch (thrown) {
    // Free the room, which may be what was lacking.
    // Expected: the same database error again. The next attempt discards the frames.
    await discardFrames().catch(() => undefined);
    throw thrown;
  }
}

async function writeFrames(databases: StoreDatabases, key: CryptoKey): Promise<void> {
  const encrypt = frameCipher("encrypt", key);
  let number = 0;
  let batch: RowChange[] = [];
  let batchBytes = 0;
  const flush = async (): Promise<void> => {
    if (batch.length > 0) await write(databases.store, batch);
    [batch, batchBytes] = [[], 0];
  };
  const append = async (content: Bytes): Promise<void> => {
    if (batchBytes >= BATCH_BYTES) await flush();
    batch.push([TABLE, frameKey(number++), new Uint8Array(await encrypt(content))]);
    batchBytes += content.length;
  };
  await append(EMPTY_FRAME);
  for (const part of ["store", "backup", "files"] as const) {
    const database = databases[part];
    for (const range of database ? sealedRanges(part, database) : []) {
      for await (const page of readRange(database as Database, range))
        if (page.keys.length > 0) await append(encodePage({ ...page, table: `${part} ${page.table}` }));
      await flush();
    }
  }
  await append(EMPTY_FRAME);
  await flush();
}

/** Decrypts the frames, and yields each page of rows with the database that it came from. */
async function* readFrames(store: Database, key: CryptoKey): AsyncGenerator<[Part, TableChunk]> {
  const decrypt = frameCipher("decrypt", key);
  for (let number = 0; ; number += 1) {
    const [row] = await readRows(store, rowAt(TABLE, frameKey(number)));
    const content = await decrypt(row?.[1] as Bytes).catch((cause: unknown) => {
      throw number === 0 && row !== undefined
        ? new ConclaveError("sealed", "this store was sealed with a key that the deployment no longer has", { cause })
        : new ConclaveError("corrupt", `frame ${number} of the sealed store is missing or damaged`, { cause });
    });
    if (number === 0) continue;
    if (content.byteLength === 0) return;
    const page = parsePage(new Uint8Array(content));
    const [part, table] = page.table.split(" ") as [Part, string];
    yield [part, { ...page, table }];
  }
}
