// Writes the repository's address into the packages. npm refuses provenance for a package without it.

import { execFileSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { parse } from "smol-toml";
import { readJson, scratchFolder, writeJson } from "../shared/files.mjs";

/**
 * Returns the address from the text of the root's Cargo.toml, the one place that has it. Throws if it is not filled in.
 * @param {string} manifest
 */
export function repositoryIn(manifest) {
  const { repository } = /** @type {{ package: { repository: string } }} */ (parse(manifest).workspace).package;
  if (new URL(repository).hostname.endsWith(".invalid"))
    throw new Error("fill in `repository` in Cargo.toml before you build packages for npm");
  return repository;
}

/**
 * Sets `repository` in the archive's package.json, and keeps every other file as it is.
 * npm's site resolves the relative links of the README from `directory`, the package's folder in the repository.
 * @param {string} archive @param {string} address @param {string} directory
 */
export function addRepository(archive, address, directory) {
  const cwd = scratchFolder();
  const file = path.resolve(archive);
  // Only the listed files go back, because npm's registry refuses entries for folders.
  const names = execFileSync("tar", ["-tzf", file]);
  execFileSync("tar", ["-xzf", file], { cwd });
  const manifest = path.join(cwd, "package/package.json");
  writeJson(manifest, { ...readJson(manifest), repository: { type: "git", url: `git+${address}.git`, directory } });
  fs.writeFileSync(path.join(cwd, "names"), names);
  // The variable keeps the tar of macOS from adding files of its own.
  execFileSync("tar", ["-czf", file, "-T", "names"], { cwd, env: { ...process.env, COPYFILE_DISABLE: "1" } });
}
