/** Reads and writes whole databases without knowing their tables. Failures are thrown as IndexedDB reports them. */

/** The key of a store's row. */
export type RowKey = (string | number)[];

/** Some rows of one table. `values[i]` belongs to `keys[i]`. */
export interface Page {
  readonly table: string;
  readonly keys: RowKey[];
  readonly values: Uint8Array[];
}

/** The maximum number of rows in a page. */
const PAGE_ROWS = 256;

/** Waits for a request's result. */
export function resultOf<T>(request: IDBRequest<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    request.onsuccess = () => resolve(request.result);
    request.onerror = () => reject(request.error);
  });
}

/** Waits until a transaction is committed. */
export function completed(transaction: IDBTransaction): Promise<unknown> {
  return new Promise((resolve, reject) => {
    transaction.oncomplete = resolve;
    transaction.onabort = () => reject(transaction.error);
  });
}

/** Opens a database while `use` runs. `create` fills a missing database in one transaction; if it fails, nothing is created. */
export async function withDatabase<T>(
  name: string,
  create: (request: IDBOpenDBRequest) => void,
  use: (database: IDBDatabase) => Promise<T>,
): Promise<T> {
  const request = indexedDB.open(name);
  let creation: IDBTransaction | null | undefined;
  let failure: unknown;
  request.onupgradeneeded = () => {
    creation = request.transaction;
    try {
      create(request);
    } catch (thrown) {
      failure = thrown;
      creation?.abort();
    }
  };
  // Otherwise Firefox reports an aborted creation as an uncaught error.
  request.addEventListener("error", (event) => event.preventDefault());
  // The request itself reports only that the creation was aborted.
  const database = await resultOf(request).catch((error: unknown) => Promise.reject(failure ?? creation?.error ?? error));
  return use(database).finally(() => database.close());
}

/**
 * Reads the values at some keys. Returns `undefined` only for a missing database: one that fails to open must not look free to
 * overwrite. A missing table has no values.
 */
export function readValues(name: string, table: string, keys: RowKey[]): Promise<(Uint8Array | undefined)[] | undefined> {
  const values = withDatabase(name, refuseCreation, async (database) => {
    if (!database.objectStoreNames.contains(table)) return [];
    const rows = database.transaction(table).objectStore(table);
    return Promise.all(keys.map((key) => resultOf<Uint8Array | undefined>(rows.get(key))));
  });
  return values.catch((thrown: unknown) => (thrown instanceof MissingDatabase ? undefined : Promise.reject(thrown)));
}

/** Passes every row to `visit`. Each table gives at least one page, which may be empty. The caller must hold the store's lock. */
export function readPages(name: string, visit: (page: Page) => Promise<void>): Promise<void> {
  return withDatabase(name, refuseCreation, async (database) => {
    for (const table of database.objectStoreNames) {
      for (let after: RowKey | undefined = []; after !== undefined; ) {
        const rows = database.transaction(table).objectStore(table);
        // An array that begins with an array sorts after every row key.
        const range = IDBKeyRange.bound(after, [[]], after.length > 0, true);
        const [keys, values] = await Promise.all([resultOf(rows.getAllKeys(range, PAGE_ROWS)), resultOf(rows.getAll(range, PAGE_ROWS))]);
        after = keys[PAGE_ROWS - 1] as RowKey | undefined;
        await visit({ table, keys: keys as RowKey[], values });
      }
    }
  });
}

class MissingDatabase extends Error {}

function refuseCreation(): never {
  throw new MissingDatabase("the database does not exist");
}

/** Creates a database with all of these rows, or creates nothing. The database must not exist. */
export function createDatabase(name: string, pages: readonly Page[]): Promise<void> {
  const create = ({ result, transaction }: IDBOpenDBRequest): void => {
    for (const table of new Set(pages.map((page) => page.table))) result.createObjectStore(table);
    for (const { table, keys, values } of pages) {
      keys.forEach((key, index) => transaction?.objectStore(table).put(values[index], key));
    }
  };
  return withDatabase(name, create, async () => undefined);
}
