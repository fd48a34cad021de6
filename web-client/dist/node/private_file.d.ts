/** The endings of a database's files. */
export declare const ENDINGS: string[];
/**
 * Creates the file and its folders for this user only, unless it exists. SQLite would let everybody read it.
 *
 * @throws an error of the file system, or {@link StoreError} `store-unwritable` for a mount point.
 */
export declare function preparePrivately(file: string): void;
/**
 * Removes an empty database, so that a new one starts in new files. A change of its mode would not stop a user who owns the
 * file, or who has opened it. The caller holds the store's lock.
 */
export declare function removeIfEmpty(file: string): void;
/** Takes other users' rights from a database that a copy or an archive has left readable. */
export declare function closeToOthers(file: string): void;
