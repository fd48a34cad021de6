// Small helpers for files and folders.

import { randomUUID } from "node:crypto";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { Failure } from "./failure.mjs";

/** The folder for local data and secrets, inside the folder where the command runs. */
export const PRIVATE_FOLDER = ".conclave";

/** Creates a folder in the private folder, hidden from git and from other users. Returns its path. */
export function privateFolder(/** @type {string} */ name) {
  const folder = path.join(PRIVATE_FOLDER, name);
  fs.mkdirSync(folder, { recursive: true, mode: 0o700 });
  fs.writeFileSync(path.join(PRIVATE_FOLDER, ".gitignore"), "*\n");
  return folder;
}

/** Creates a folder that only this user can read. It is removed when the process exits. */
export function scratchFolder() {
  const folder = fs.mkdtempSync(path.join(os.tmpdir(), "conclave-"));
  process.once("exit", () => fs.rmSync(folder, { recursive: true, force: true }));
  return folder;
}

/** Copies a file or a folder. */
export function copy(/** @type {string | URL} */ from, /** @type {string} */ to) {
  fs.cpSync(from, to, { recursive: true });
}

/** Reads a JSON file. The error does not quote the file, which may hold secrets. */
export function readJson(/** @type {string | URL} */ file) {
  const text = fs.readFileSync(file, "utf8");
  try {
    return JSON.parse(text);
  } catch {
    // Expected: a SyntaxError.
    throw new Failure(`${file} is not valid JSON`);
  }
}

/** Writes a JSON file that people can read. For secrets, `write` is `writePrivately`. */
export function writeJson(
  /** @type {string} */ file,
  /** @type {unknown} */ value,
  /** @type {(file: string, text: string) => void} */ write = fs.writeFileSync,
) {
  write(file, `${JSON.stringify(value, null, 2)}\n`);
}

/** Writes a file that only this user can read. It replaces an existing file, which would keep its mode and its readers. */
export function writePrivately(/** @type {string} */ file, /** @type {string | Buffer} */ content) {
  const fresh = `${file}.${randomUUID()}`;
  try {
    fs.writeFileSync(fresh, content, { flag: "wx", mode: 0o600, flush: true });
    fs.renameSync(fresh, file);
  } finally {
    fs.rmSync(fresh, { force: true });
  }
}
