/**
 * An older Node has no `node:sqlite`, and the errors of SQLite and of the file system do not tell a user what to do. This opens SQLite
 * files, and turns each such failure into an error with advice.
 */
import process from "node:process";
import type { DatabaseSync } from "node:sqlite";
import { ConclaveError } from "../../rules/errors.js";
import { locked } from "../locked.js";
import { preparePrivately } from "./private_file.js";

/**
 * Loads `node:sqlite`. There is no static import, so that an older Node can still use the rest of the package.
 *
 * @throws {@link ConclaveError} `store-unavailable`
 */
export function loadSqlite(): typeof import("node:sqlite") {
  const sqlite = process.getBuiltinModule?.("node:sqlite");
  if (sqlite === undefined)
    throw new ConclaveError(
      "store-unavailable",
      "this runtime has no `node:sqlite`: use Node 22.13 or later, Bun or Deno",
    );
  return sqlite;
}

/** Opens a file. Creates it and its folders if necessary, for this user only. */
export function openPrivately(file: string): DatabaseSync {
  preparePrivately(file);
  return new (loadSqlite().DatabaseSync)(file);
}

/** SQLite's texts for its result codes. Deno does not report the numbers. */
const SQLITE = {
  busy: "database is locked",
  readOnly: "attempt to write a readonly database",
  corrupt: "database disk image is malformed",
  full: "database or disk is full",
  cannotOpen: "unable to open database file",
  notADatabase: "file is not a database",
};

/** `SQLITE_IOERR_SHMSIZE`: the index of the write-ahead log cannot grow. An opening on a full disk fails so, as a "disk I/O error". */
const NO_ROOM_FOR_INDEX = 4874;

/** Converts an error that occurred while using `file`. */
export function storeError(file: string, cause: unknown): ConclaveError {
  if (cause instanceof ConclaveError) return cause;
  const {
    code,
    message,
    errstr = message,
    errcode,
  } = cause as NodeJS.ErrnoException & { errstr?: string; errcode?: number };
  const known =
    errcode === NO_ROOM_FOR_INDEX ? SQLITE.full : Object.values(SQLITE).find((text) => errstr.startsWith(text));
  switch (known ?? code) {
    case SQLITE.busy:
      return locked(`another process is using ${file}`);
    case SQLITE.full:
    case "ENOSPC":
    case "EDQUOT":
      return new ConclaveError(
        "quota-exceeded",
        `the disk of ${file} is full: free some space and open the agent again`,
        {
          cause,
          retryable: true,
        },
      );
    case SQLITE.readOnly:
    case SQLITE.cannotOpen:
    case "EACCES":
    case "EEXIST":
    case "EISDIR":
    case "ENOTDIR":
    case "EPERM":
    case "EROFS":
      return new ConclaveError(
        "store-unavailable",
        `${file} cannot be written (${message}): check the permissions of the file and its folder, or choose another store`,
        { cause },
      );
    case SQLITE.corrupt:
    case SQLITE.notADatabase:
      return new ConclaveError(
        "corrupt",
        `${file} is damaged, or is not a store (${message}): keep the file, and continue with another store and name`,
        { cause },
      );
    default:
      return new ConclaveError(
        "persistence-failed",
        `${file} failed (${message}): check the disk and its free space, and open the agent again`,
        { cause },
      );
  }
}
