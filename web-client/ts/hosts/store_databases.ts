/** Lists the databases that make up a store, so that code that deletes a store misses none of them. */

/**
 * Returns the names of a store's databases in the order in which they are deleted: the file cache, the store itself,
 * and its backup.
 */
export const storeDatabases = (store: string): string[] => [cacheDatabase(store), store, `${store} backup`];

/** Returns the name of the database that holds a store's file cache. */
export const cacheDatabase = (store: string): string => `${store} files`;
