/**
 * Publishes and discovers the address of the local socket on which the *store owner* (the process that holds the
 * store's lock) listens. The owner picks a random address and writes it to `<store>.owner`, which only the current OS
 * user can read.
 *
 * The socket cannot live next to the store, because socket paths are limited to 104 bytes. Its name is random because
 * another user could claim a fixed name first.
 */
import { Buffer } from "node:buffer";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import fs from "node:fs";
import type { Server } from "node:net";
import os from "node:os";
import path from "node:path";
import process from "node:process";
import { belongsToUser } from "./private_file.js";

const FOLDER_PREFIX = "conclave-";
const isWindows = process.platform === "win32";

/**
 * The maximum length of the temporary folder's path that leaves space for the rest of the socket path. Some runtimes
 * silently truncate a socket path that is too long.
 */
const FOLDER_BYTES_MAX = 80;

const temporaryFolder = (): string => (Buffer.byteLength(os.tmpdir()) <= FOLDER_BYTES_MAX ? os.tmpdir() : "/tmp");

/**
 * Starts `server` on a new random address and publishes that address in `<file>.owner`. The caller must hold the
 * store's lock.
 */
export async function listenAndPublishAddress(server: Server, file: string): Promise<void> {
  removeAddress(file);
  // `mkdtemp` creates a folder that only the current user can access.
  const address = isWindows
    ? `\\\\.\\pipe\\conclave-${randomUUID()}`
    : path.join(fs.mkdtempSync(path.join(temporaryFolder(), FOLDER_PREFIX)), "socket");
  fs.writeFileSync(`${file}.owner`, JSON.stringify({ address, lock: lockId(file) }), { mode: 0o600, flag: "wx" });
  await once(server.listen(address), "listening");
}

/**
 * Returns the socket address published for the store in `file`, if any. The process that published it may have died
 * since.
 */
export function readAddress(file: string): string | undefined {
  try {
    const { address, lock } = JSON.parse(fs.readFileSync(`${file}.owner`, "utf8")) as { address: string; lock: string };
    // Check file ownership: after a crash and a cleanup of the temporary folder, another user could be listening at the
    // old address. In a shared folder, another user could also have written the address file.
    const isOurs =
      isWindows || [path.dirname(address), `${file}.owner`].every((part) => belongsToUser(fs.lstatSync(part)));
    return lock === lockId(file) && isOurs ? address : undefined;
  } catch {
    // Expected: ENOENT, because the address file does not exist while no process owns the store.
    return undefined;
  }
}

/**
 * Removes the published address and its socket, even if they were left behind by a process that was killed. The caller
 * must hold the store's lock.
 */
export function removeAddress(file: string): void {
  const address = readAddress(file);
  try {
    fs.rmSync(`${file}.owner`, { force: true });
    if (address === undefined || !path.basename(path.dirname(address)).startsWith(FOLDER_PREFIX)) return;
    fs.rmSync(address, { force: true });
    fs.rmdirSync(path.dirname(address));
  } catch {
    // Expected: deleting the files fails with EACCES or ENOENT. Leftover files are harmless.
  }
}

/**
 * Returns the device and inode of the store's lock file. They distinguish a store from a copy of its folder, whose
 * address file would still point to the process that owns the original.
 */
function lockId(file: string): string {
  const { dev, ino } = fs.statSync(`${file}.lock`, { bigint: true });
  return `${dev}:${ino}`;
}
