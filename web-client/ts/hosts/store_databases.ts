/** A store is several databases, and code that deletes it must miss none. */

/** The databases that belong to a store, in the order in which they are deleted: its file cache, itself, and its backup. */
export const storeDatabases = (store: string): string[] => [cacheDatabase(store), store, `${store} backup`];

/** The name of the database of a store's files. */
export const cacheDatabase = (store: string): string => `${store} files`;
