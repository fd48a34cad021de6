/**
 * The `StorageHost` (the platform's provider of storage and locks) for Node, Bun and Deno. A store's name is `file:`
 * followed by its absolute path.
 */
import { Buffer } from "node:buffer";
import { createHash } from "node:crypto";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import process from "node:process";
import type { FileStorageHost } from "../host.js";
import { storeLockedError } from "../locked_error.js";
import { SqliteDatabase } from "./database.js";
import { retryPause, tryLock } from "./lock.js";
import { fileBacking } from "./sqlite_backing.js";
import { isInMemory, memory } from "./memory_host.js";
import { resolvePath } from "./paths.js";
import { ProcessPeers } from "./process_peers.js";
import { FILE_SUFFIXES } from "./private_file.js";
import { loadSqlite, storeError } from "./sqlite.js";

const PREFIX = "file:";

/**
 * The length above which a file name is replaced by its hash. File systems allow 255 bytes, and a store's companion
 * files add suffixes.
 */
const FILE_NAME_MAX = 160;

const storeFilePath = (name: string): string => name.slice(PREFIX.length);
const deploymentIdentifierFile = (url: string): string => path.join(stateFolder(), "addresses", encodeFileName(url));

export const files: FileStorageHost = {
  checkSupport: loadSqlite,
  isFile: (name) => name.startsWith(PREFIX),
  memory,
  isInMemory,
  storePath: storeFilePath,
  describe: storeFilePath,
  storeAt: (file) => PREFIX + resolvePath(file),
  namedStore: (storageName) => files.storeAt(path.join(stateFolder(), "named", `${encodeFileName(storageName)}.db`)),
  defaultStore: async (identifier, _url, name) =>
    files.storeAt(path.join(stateFolder(), "agents", encodeFileName(identifier), `${encodeFileName(name)}.db`)),
  peers: (store) => new ProcessPeers(storeFilePath(store)),
  // The seed of the agent's key is protected by file permissions instead of encryption, because a wrapping key would
  // have to be stored right next to it.
  vault: () => ({ wrap: async (seed) => seed, unwrap: async (seed) => seed, destroy: async () => undefined }),
  existing: async (name) => SqliteDatabase.existing(fileBacking(storeFilePath(name))),

  async upgrade(name, version, tables, decide) {
    const changes = decide([]);
    return changes && SqliteDatabase.upgrade(fileBacking(storeFilePath(name)), version, tables, changes);
  },

  async loadIdentifier(url) {
    // Expected: ENOENT, if no agent has been opened at this URL before.
    return (await fs.promises.readFile(deploymentIdentifierFile(url), "utf8").catch(() => "")) || undefined;
  },

  async saveIdentifier(url, identifier) {
    const file = deploymentIdentifierFile(url);
    await fs.promises.mkdir(path.dirname(file), { recursive: true, mode: 0o700 });
    await fs.promises.writeFile(file, identifier);
  },

  async withLock(store, action, waitMs = 0) {
    let unlock = tryLock(storeFilePath(store));
    for (
      const end = performance.now() + waitMs;
      unlock === undefined && performance.now() < end;
      unlock = tryLock(storeFilePath(store))
    )
      await retryPause();
    if (unlock === undefined)
      throw storeLockedError(`another endpoint has ${storeFilePath(store)} open: close it first`);
    try {
      return await action();
    } finally {
      unlock();
    }
  },

  async remove(name) {
    try {
      for (const ending of FILE_SUFFIXES) fs.rmSync(storeFilePath(name) + ending, { force: true });
    } catch (thrown) {
      throw storeError(storeFilePath(name), thrown);
    }
  },

  async usage(store) {
    const file = storeFilePath(store);
    const { bavail, bsize } = await fs.promises.statfs(path.dirname(file));
    const usage = FILE_SUFFIXES.reduce(
      (sum, ending) => sum + (fs.statSync(file + ending, { throwIfNoEntry: false })?.size ?? 0),
      0,
    );
    return { persisted: true, usage, quota: usage + bavail * bsize };
  },
};

/**
 * Returns Conclave's folder within the user's state directory, which is for persistent data that is not synchronised
 * between machines.
 */
function stateFolder(): string {
  const { XDG_STATE_HOME, LOCALAPPDATA } = process.env;
  const inHome = process.platform === "darwin" ? "Library/Application Support" : ".local/state";
  return path.join(
    (XDG_STATE_HOME && resolvePath(XDG_STATE_HOME)) ||
      (process.platform === "win32" && LOCALAPPDATA) ||
      path.join(os.homedir(), inHome),
    "conclave",
  );
}

/**
 * Encodes arbitrary text as a single file name that stays unique even on case-insensitive file systems. The text may be
 * untrusted: a deployment chooses its own identifier, and could choose `..`.
 */
function encodeFileName(text: string): string {
  const escaped = text.replace(/[^a-z0-9._-]|^\.|\.$/gu, (character) =>
    Buffer.from(character).toString("hex").replace(/../g, "%$&"),
  );
  return escaped.length <= FILE_NAME_MAX ? escaped : `~${createHash("sha256").update(text).digest("hex")}`;
}
