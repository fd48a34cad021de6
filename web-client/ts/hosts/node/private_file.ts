/**
 * A store's SQLite file contains the agent's private key, unencrypted. This makes sure that no other user of the machine owns or reads the
 * file, and that none of its parts is lost with a container.
 */
import fs from "node:fs";
import path from "node:path";
import process from "node:process";
import { ConclaveError } from "../../rules/errors.js";

/** The endings of a database's files. */
export const ENDINGS = ["", "-wal", "-shm"];

const OWNER_ONLY = 0o600;
const OTHERS = 0o077;

/**
 * Creates the file and its folders for this user only, unless it exists. SQLite would let everybody read it.
 *
 * @throws an error of the file system, or {@link ConclaveError} `store-unavailable` for a mount point or another user's file.
 */
export function preparePrivately(file: string): void {
  // Never open an existing file with `fs`. Closing it would release this process's SQLite locks on it.
  if (fs.existsSync(file)) refuseMountPoint(file);
  else {
    fs.mkdirSync(path.dirname(file), { recursive: true, mode: 0o700 });
    try {
      fs.writeFileSync(file, "", { flag: "wx", mode: OWNER_ONLY });
    } catch (thrown) {
      if ((thrown as NodeJS.ErrnoException).code !== "EEXIST") throw thrown;
    }
  }
  refuseOtherOwners(file);
  // SQLite would silently open it for reading only.
  fs.accessSync(file, fs.constants.R_OK | fs.constants.W_OK);
}

/**
 * Removes an empty database, so that a new one starts in new files. A change of its mode would not stop a user who has
 * opened it. The caller holds the store's lock.
 */
export function removeIfEmpty(file: string): void {
  const found = fs.statSync(file, { throwIfNoEntry: false });
  if (found !== undefined && found.size > 0) return;
  refuseMountPoint(file);
  refuseOtherOwners(file);
  for (const ending of ENDINGS) fs.rmSync(file + ending, { force: true });
}

/** Takes other users' rights from a database that a copy or an archive has left readable. */
export function closeToOthers(file: string): void {
  // SQLite has opened the other parts by now. In a shared folder, another user could have created one since the first check.
  refuseOtherOwners(file);
  for (const part of ENDINGS.map((ending) => file + ending)) {
    try {
      if ((fs.statSync(part).mode & OTHERS) !== 0) fs.chmodSync(part, OWNER_ONLY);
    } catch {
      // Expected: ENOENT for a missing part, or EPERM from a disk without modes. The agent is more useful than a refusal.
    }
  }
}

/** Whether a file or folder belongs to the user of this process. Windows reports no owners. */
export const belongsToUser = ({ uid }: fs.Stats): boolean => uid === (process.geteuid?.() ?? uid);

/** An owner can read and replace a file, whatever its mode and its content are. SQLite also plays back a journal that it finds. */
function refuseOtherOwners(file: string): void {
  for (const part of [...ENDINGS, "-journal"].map((ending) => file + ending)) {
    const found = fs.statSync(part, { throwIfNoEntry: false });
    if (found === undefined || belongsToUser(found)) continue;
    throw new ConclaveError(
      "store-unavailable",
      `${part} belongs to another user (uid ${found.uid}), who could read the agent's key: run as that user, or choose another store`,
    );
  }
}

/** The latest writes and the lock are in files beside the store. A container would lose the first, and not share the second. */
function refuseMountPoint(file: string): void {
  if (!mountPoints().includes(file)) return;
  throw new ConclaveError(
    "store-unavailable",
    `${file} is a mount point, but a store also needs the files beside it: mount its folder instead, and name a file in that folder`,
  );
}

/** Device numbers cannot tell: a bind mount may keep its folder's number, and a file in an overlay may not. See proc(5). */
function mountPoints(): string[] {
  try {
    const lines = process.platform === "linux" ? fs.readFileSync("/proc/self/mountinfo", "utf8").split("\n") : [];
    const unescape = (_: string, octal: string): string => String.fromCharCode(Number.parseInt(octal, 8));
    return lines.map((line) => (line.split(" ")[4] ?? "").replace(/\\([0-7]{3})/g, unescape));
  } catch {
    // Expected: EACCES, because a sandbox may hide the list.
    return [];
  }
}
