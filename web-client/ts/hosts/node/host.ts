/**
 * The `Host` (the platform's provider of storage and locks) for Node, Bun and Deno. A store's name is `file:` followed
 * by its absolute path.
 */
import { Buffer } from "node:buffer";
import { createHash } from "node:crypto";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import process from "node:process";
import type { FileHost } from "../host.js";
import { locked } from "../locked.js";
import { SqliteDatabase } from "./database.js";
import { retryPause, tryLock } from "./lock.js";
import { inFile } from "./medium.js";
import { isInMemory, memory } from "./memory_host.js";
import { resolvePath } from "./paths.js";
import { ProcessPeers } from "./peers.js";
import { ENDINGS } from "./private_file.js";
import { loadSqlite, storeError } from "./sqlite.js";

const PREFIX = "file:";

/**
 * The length above which a file name is replaced by its hash. File systems allow 255 bytes, and a store's companion
 * files add suffixes.
 */
const FILE_NAME_MAX = 160;

const fileOf = (name: string): string => name.slice(PREFIX.length);
const addressFile = (url: string): string => path.join(stateFolder(), "addresses", fileName(url));

export const files: FileHost = {
  require: loadSqlite,
  isFile: (name) => name.startsWith(PREFIX),
  memory,
  isInMemory,
  pathOf: fileOf,
  describe: fileOf,
  storeAt: (file) => PREFIX + resolvePath(file),
  namedStore: (storageName) => files.storeAt(path.join(stateFolder(), "named", `${fileName(storageName)}.db`)),
  defaultStore: async (identifier, _url, name) =>
    files.storeAt(path.join(stateFolder(), "agents", fileName(identifier), `${fileName(name)}.db`)),
  peers: (store) => new ProcessPeers(fileOf(store)),
  // The seed of the agent's key is protected by file permissions instead of encryption, because a wrapping key would
  // have to be stored right next to it.
  vault: () => ({ wrap: async (seed) => seed, unwrap: async (seed) => seed, destroy: async () => undefined }),
  existing: async (name) => SqliteDatabase.existing(inFile(fileOf(name))),

  async upgrade(name, version, tables, decide) {
    const changes = decide([]);
    return changes && SqliteDatabase.upgrade(inFile(fileOf(name)), version, tables, changes);
  },

  async recallIdentifier(url) {
    // Expected: ENOENT, if no agent has been opened at this URL before.
    return (await fs.promises.readFile(addressFile(url), "utf8").catch(() => "")) || undefined;
  },

  async rememberIdentifier(url, identifier) {
    const file = addressFile(url);
    await fs.promises.mkdir(path.dirname(file), { recursive: true, mode: 0o700 });
    await fs.promises.writeFile(file, identifier);
  },

  async withLock(store, action, waitMs = 0) {
    let unlock = tryLock(fileOf(store));
    for (
      const end = performance.now() + waitMs;
      unlock === undefined && performance.now() < end;
      unlock = tryLock(fileOf(store))
    )
      await retryPause();
    if (unlock === undefined) throw locked(`another endpoint has ${fileOf(store)} open: close it first`);
    try {
      return await action();
    } finally {
      unlock();
    }
  },

  async remove(name) {
    try {
      for (const ending of ENDINGS) fs.rmSync(fileOf(name) + ending, { force: true });
    } catch (thrown) {
      throw storeError(fileOf(name), thrown);
    }
  },

  async usage(store) {
    const file = fileOf(store);
    const { bavail, bsize } = await fs.promises.statfs(path.dirname(file));
    const usage = ENDINGS.reduce(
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
function fileName(text: string): string {
  const escaped = text.replace(/[^a-z0-9._-]|^\.|\.$/gu, (character) =>
    Buffer.from(character).toString("hex").replace(/../g, "%$&"),
  );
  return escaped.length <= FILE_NAME_MAX ? escaped : `~${createHash("sha256").update(text).digest("hex")}`;
}
