// Small helpers for files and folders.

import { randomUUID } from "node:crypto";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { Failure } from "./failure.mjs";

/** The folder for local data and secrets, relative to the working directory. */
export const PRIVATE_FOLDER = ".conclave";

/** Creates a subfolder of `PRIVATE_FOLDER` that git ignores and other users cannot read, and returns its path. */
export function createPrivateFolder(/** @type {string} */ name) {
  const folder = path.join(PRIVATE_FOLDER, name);
  fs.mkdirSync(folder, { recursive: true, mode: 0o700 });
  fs.writeFileSync(path.join(PRIVATE_FOLDER, ".gitignore"), "*\n");
  return folder;
}

/** Creates a temporary folder that only the current user can read and that is removed when the process exits. */
export function createTempFolder(parent = os.tmpdir()) {
  const folder = fs.mkdtempSync(path.join(parent, "conclave-"));
  process.once("exit", () => fs.rmSync(folder, { recursive: true, force: true }));
  return folder;
}

/** Copies a file or a folder. */
export function copy(/** @type {string | URL} */ from, /** @type {string} */ to) {
  fs.cpSync(from, to, { recursive: true });
}

/** Reads a JSON file, or parses its `text`. The error message omits the contents, which may include secrets. */
export function readJson(/** @type {string | URL} */ file, text = fs.readFileSync(file, "utf8")) {
  try {
    return JSON.parse(text);
  } catch {
    // Expected: `JSON.parse` throws on invalid JSON. Its error is discarded because the message may quote secrets from
    // the file.
    throw new Failure(`${file} is not valid JSON`);
  }
}

/** Writes `value` to a file as indented JSON. For secrets, pass `writePrivately` as `write`. */
export function writeJson(
  /** @type {string} */ file,
  /** @type {unknown} */ value,
  /** @type {(file: string, text: string) => void} */ write = fs.writeFileSync,
) {
  write(file, `${JSON.stringify(value, null, 2)}\n`);
}

/**
 * Writes a file that only the current user can read. An existing file is replaced by a rename, because overwriting it
 * in place would preserve its permissions and any open handles.
 */
export function writePrivately(/** @type {string} */ file, /** @type {string | Buffer} */ content) {
  const fresh = `${file}.${randomUUID()}`;
  try {
    fs.writeFileSync(fresh, content, { flag: "wx", mode: 0o600, flush: true });
    fs.renameSync(fresh, file);
  } finally {
    fs.rmSync(fresh, { force: true });
  }
}
