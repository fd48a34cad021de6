// Installs a packed package without npm, which would take much longer.

import { execFileSync } from "node:child_process";
import fs from "node:fs";

/**
 * Extracts the files of the package in `archive` into `folder`, as npm would. Does not install its dependencies.
 * @param {string} archive An absolute path.
 * @param {string} folder
 */
export function unpack(archive, folder) {
  fs.mkdirSync(folder, { recursive: true });
  execFileSync("tar", ["-xzf", archive, "--strip-components=1"], { cwd: folder });
}
