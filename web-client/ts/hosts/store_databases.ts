/** Lists the databases that make up a store, so that code that deletes a store misses none of them. */

/**
 * Returns the names of a store's databases in the order in which they are deleted: the files, the store itself,
 * and its backup.
 */
export const storeDatabases = (store: string): string[] => [filesDatabase(store), store, backupDatabase(store)];

/** Returns the name of the database that holds a copy of a store while it is migrated. */
export const backupDatabase = (store: string): string => `${store} backup`;

/** Returns the name of the database that holds a store's files. */
export const filesDatabase = (store: string): string => `${store} files`;
