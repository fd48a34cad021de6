// Lists and reads the files in the checkout. It does not use Git, so it also works in an unpacked archive.

import fs from "node:fs";
import path from "node:path";

export const ROOT = path.join(import.meta.dirname, "../..");

/** Matches the folders that builds and tools generate, including every hidden folder except `.ci` and `.github`. */
const OUTPUT_FOLDERS = /^(target|node_modules|dist|pkg|__pycache__|\.(?!ci$|github$).*)$/;

/** @param {string} file A path relative to the repository root. */
export const readFile = (file) => fs.readFileSync(path.join(ROOT, file), "utf8");

/**
 * Lists the files under `folder` recursively, as paths relative to the repository root.
 * @returns {string[]}
 */
export function allFiles(folder = ".") {
  return fs.readdirSync(path.join(ROOT, folder), { withFileTypes: true }).flatMap((entry) => {
    const file = path.posix.join(folder, entry.name);
    if (entry.isDirectory()) return OUTPUT_FOLDERS.test(entry.name) ? [] : allFiles(file);
    return entry.isFile() ? [file] : [];
  });
}

/** Returns the source files that may contain tests for requirements. */
export const sourceFiles = () =>
  ["apps", "crates", "edge", "proto", "tests", "web-client", "www"]
    .flatMap((folder) => allFiles(folder))
    .filter((file) => /\.(rs|m?[jt]s|tsx)$/.test(file));
