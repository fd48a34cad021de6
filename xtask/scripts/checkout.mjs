// Lists and reads the files of the checkout. It needs no Git, so it also works in an unpacked archive.

import fs from "node:fs";
import path from "node:path";

export const ROOT = path.join(import.meta.dirname, "../..");

/** Folders that builds and tools write. Of the hidden ones, only `.ci` and `.github` are ours. */
const OUTPUT_FOLDERS = /^(target|node_modules|dist|pkg|__pycache__|\.(?!ci$|github$).*)$/;

/** @param {string} file A path from the root. */
export const readFile = (file) => fs.readFileSync(path.join(ROOT, file), "utf8");

/**
 * Returns the path from the root of every file below `folder`.
 * @returns {string[]}
 */
export function allFiles(folder = ".") {
  return fs.readdirSync(path.join(ROOT, folder), { withFileTypes: true }).flatMap((entry) => {
    const file = path.posix.join(folder, entry.name);
    if (entry.isDirectory()) return OUTPUT_FOLDERS.test(entry.name) ? [] : allFiles(file);
    return entry.isFile() ? [file] : [];
  });
}

/** The files that can have tests of requirements. */
export const sourceFiles = () =>
  ["apps", "crates", "edge", "proto", "tests", "web-client", "www"]
    .flatMap((folder) => allFiles(folder))
    .filter((file) => /\.(rs|m?[jt]s|tsx)$/.test(file));
