/**
 * Opens SQLite files, and converts failures into errors that tell the user what to do. Raw SQLite and file system
 * errors give no such advice, and older versions of Node have no `node:sqlite` at all.
 */
import process from "node:process";
import type { DatabaseSync } from "node:sqlite";
import { ConclaveError } from "../../rules/errors.js";
import { storeLockedError } from "../locked_error.js";
import { preparePrivateFile } from "./private_file.js";

/**
 * Loads `node:sqlite`. It is not imported statically, so that the rest of the package still works on older versions of
 * Node.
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

/** Opens a SQLite file. If necessary, creates it and its parent folders with access for the current user only. */
export function openPrivateDatabase(file: string): DatabaseSync {
  preparePrivateFile(file);
  return new (loadSqlite().DatabaseSync)(file);
}

/**
 * SQLite's messages for its result codes. Errors are matched by message because Deno does not report the numeric codes.
 */
const SQLITE = {
  busy: "database is locked",
  readOnly: "attempt to write a readonly database",
  corrupt: "database disk image is malformed",
  full: "database or disk is full",
  cannotOpen: "unable to open database file",
  notADatabase: "file is not a database",
};

/**
 * `SQLITE_IOERR_SHMSIZE`: the index of the write-ahead log cannot grow. Opening a database on a full disk fails with
 * this code and the message "disk I/O error".
 */
const NO_ROOM_FOR_INDEX = 4874;

/**
 * Converts a SQLite or file system error that occurred while using `file` into a `ConclaveError` with advice for the
 * user.
 */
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
      return storeLockedError(`another process is using ${file}`);
    case SQLITE.full:
    case "ENOSPC":
    case "EDQUOT":
      return new ConclaveError(
        "quota-exceeded",
        `the disk that holds ${file} is full: free some space and open the agent again`,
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
        `failed to access ${file} (${message}): check the disk and its free space, and open the agent again`,
        { cause },
      );
  }
}
