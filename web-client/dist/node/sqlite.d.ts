import type { DatabaseSync } from "node:sqlite";
import { StoreError } from "../errors.js";
/**
 * Loads `node:sqlite`. There is no static import, so that an older Node can still use the rest of the package.
 *
 * @throws {@link StoreError} `sqlite-unavailable`
 */
export declare function loadSqlite(): typeof import("node:sqlite");
/** Opens a file. Creates it and its folders if necessary, for this user only. */
export declare function openPrivately(file: string): DatabaseSync;
/** Converts an error that occurred while using `file`. */
export declare function storeError(file: string, cause: unknown): StoreError;
