/**
 * The process that has a store's lock, its *owner*, listens on a local socket, and other processes must find that socket. So the owner
 * writes a random address to `<store>.owner`, which only this user can read.
 *
 * The socket is not beside the store, because a socket's path ends at 104 bytes. It has no fixed name, because another user
 * could take that name first.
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

/** The longest temporary folder that leaves room for the rest of a socket's path. Some runtimes silently cut a longer path. */
const FOLDER_BYTES_MAX = 80;

const temporaryFolder = (): string => (Buffer.byteLength(os.tmpdir()) <= FOLDER_BYTES_MAX ? os.tmpdir() : "/tmp");

/** Starts `server` at a new address and publishes the address. The caller holds the store's lock. */
export async function listen(server: Server, file: string): Promise<void> {
  removeAddress(file);
  // `mkdtemp` creates a folder that only this user can enter.
  const address = isWindows
    ? `\\\\.\\pipe\\conclave-${randomUUID()}`
    : path.join(fs.mkdtempSync(path.join(temporaryFolder(), FOLDER_PREFIX)), "socket");
  fs.writeFileSync(`${file}.owner`, JSON.stringify({ address, lock: lockId(file) }), { mode: 0o600, flag: "wx" });
  await once(server.listen(address), "listening");
}

/** The published address, if there is one. Its owner may have died. */
export function readAddress(file: string): string | undefined {
  try {
    const { address, lock } = JSON.parse(fs.readFileSync(`${file}.owner`, "utf8")) as { address: string; lock: string };
    // After a crash and a cleaning of the temporary folder, another user could listen at the old address. In a shared
    // folder, that user could also have written the address.
    const isOurs =
      isWindows || [path.dirname(address), `${file}.owner`].every((part) => belongsToUser(fs.lstatSync(part)));
    return lock === lockId(file) && isOurs ? address : undefined;
  } catch {
    // Expected: ENOENT, if the store has no owner.
    return undefined;
  }
}

/** Removes the published address and its socket, also those of an owner that was killed. The caller holds the store's lock. */
export function removeAddress(file: string): void {
  const address = readAddress(file);
  try {
    fs.rmSync(`${file}.owner`, { force: true });
    if (address === undefined || !path.basename(path.dirname(address)).startsWith(FOLDER_PREFIX)) return;
    fs.rmSync(address, { force: true });
    fs.rmdirSync(path.dirname(address));
  } catch {
    // Expected: EACCES or ENOENT. Leftovers do no harm.
  }
}

/** Tells a store from a copy of its folder, which contains the address of the original's owner. */
function lockId(file: string): string {
  const { dev, ino } = fs.statSync(`${file}.lock`, { bigint: true });
  return `${dev}:${ino}`;
}
