/**
 * Protects a store's SQLite file, which contains the agent's private key unencrypted. No other user of the machine may
 * own or read the file, and its companion files must not be lost when a container is removed.
 */
import fs from "node:fs";
import path from "node:path";
import process from "node:process";
import { ConclaveError } from "../../rules/errors.js";

/** The file name suffixes of a SQLite database's main file and companion files. */
export const FILE_SUFFIXES = ["", "-wal", "-shm"];

const OWNER_ONLY = 0o600;
const OTHERS = 0o077;

/**
 * Creates `file` and its parent folders, if missing, with access for the current user only, and checks that the file is
 * safe to use. SQLite itself would create it world-readable.
 *
 * @throws a file system error, or {@link ConclaveError} `store-unavailable` if the file is a mount point or belongs to
 *   another user.
 */
export function preparePrivateFile(file: string): void {
  // Never open an existing file with `fs`. Closing it would release this process's SQLite locks on it.
  if (fs.existsSync(file)) rejectMountPoint(file);
  else {
    fs.mkdirSync(path.dirname(file), { recursive: true, mode: 0o700 });
    try {
      fs.writeFileSync(file, "", { flag: "wx", mode: OWNER_ONLY });
    } catch (thrown) {
      if ((thrown as NodeJS.ErrnoException).code !== "EEXIST") throw thrown;
    }
  }
  rejectOtherOwners(file);
  // Check for write access, because SQLite would otherwise silently open the file read-only.
  fs.accessSync(file, fs.constants.R_OK | fs.constants.W_OK);
}

/**
 * Deletes the database's files if it is empty, so that a new database starts with fresh ones. Changing their mode would
 * not lock out a user who already has them open. The caller must hold the store's lock.
 */
export function removeIfEmpty(file: string): void {
  const found = fs.statSync(file, { throwIfNoEntry: false });
  if (found !== undefined && found.size > 0) return;
  rejectMountPoint(file);
  rejectOtherOwners(file);
  for (const ending of FILE_SUFFIXES) fs.rmSync(file + ending, { force: true });
}

/**
 * Revokes other users' permissions on a database's files, which may have become readable when they were copied or
 * extracted from an archive.
 */
export function restrictPermissions(file: string): void {
  // Check ownership again now that SQLite has opened the companion files. In a shared folder, another user could have
  // created one since the first check.
  rejectOtherOwners(file);
  for (const part of FILE_SUFFIXES.map((ending) => file + ending)) {
    try {
      if ((fs.statSync(part).mode & OTHERS) !== 0) fs.chmodSync(part, OWNER_ONLY);
    } catch {
      // Expected: ENOENT for a missing `-wal` or `-shm` file, or EPERM from `chmod` on a file system without
      // permissions. Neither is a reason to stop the agent from running.
    }
  }
}

/**
 * Returns whether a file or folder belongs to the user running this process. Always true on Windows, which does not
 * report file ownership.
 */
export const belongsToUser = ({ uid }: fs.Stats): boolean => uid === (process.geteuid?.() ?? uid);

/**
 * Throws if any of the database's files belongs to another user, who could read or replace it regardless of its mode
 * and contents. This includes the rollback journal, because SQLite replays any journal that it finds.
 */
function rejectOtherOwners(file: string): void {
  for (const part of [...FILE_SUFFIXES, "-journal"].map((ending) => file + ending)) {
    const found = fs.statSync(part, { throwIfNoEntry: false });
    if (found === undefined || belongsToUser(found)) continue;
    throw new ConclaveError(
      "store-unavailable",
      `${part} belongs to another user (uid ${found.uid}), who could read the agent's key: run as that user, or choose another store`,
    );
  }
}

/**
 * Throws if `file` itself is a mount point. The latest writes and the lock are kept in files next to the store, so a
 * container that mounts only `file` would lose those writes and would not share the lock.
 */
function rejectMountPoint(file: string): void {
  if (!mountPoints().includes(file)) return;
  throw new ConclaveError(
    "store-unavailable",
    `${file} is a mount point, but a store also needs the files next to it: mount its folder instead, and use a file in that folder`,
  );
}

/**
 * Returns the system's mount points, on Linux only; see proc(5). Comparing device numbers would not work: a bind mount
 * can have the same number as its parent folder, and a file on an overlay file system can have a different one.
 */
function mountPoints(): string[] {
  try {
    const lines = process.platform === "linux" ? fs.readFileSync("/proc/self/mountinfo", "utf8").split("\n") : [];
    const unescape = (_: string, octal: string): string => String.fromCharCode(Number.parseInt(octal, 8));
    return lines.map((line) => (line.split(" ")[4] ?? "").replace(/\\([0-7]{3})/g, unescape));
  } catch {
    // Expected: EACCES, because a sandbox may hide the mount table.
    return [];
  }
}
