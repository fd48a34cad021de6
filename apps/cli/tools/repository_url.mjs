// Writes the repository URL into the packages, because npm rejects provenance for a package without one.

import { execFileSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { parse } from "smol-toml";
import { readJson, createTempFolder, writeJson } from "../shared/files.mjs";

/**
 * Returns the repository URL from the text of the root Cargo.toml, the only place where it is defined. Throws if it is
 * still a placeholder.
 * @param {string} manifest
 */
export function parseRepositoryUrl(manifest) {
  const { repository } = /** @type {{ package: { repository: string } }} */ (parse(manifest).workspace).package;
  if (new URL(repository).hostname.endsWith(".invalid"))
    throw new Error("fill in `repository` in Cargo.toml before you build packages for npm");
  return repository;
}

/**
 * Sets `repository` in the archive's package.json, leaving all other files unchanged. `directory` is the package's
 * folder in the repository, against which npm's website resolves the README's relative links.
 * @param {string} archive @param {string} address @param {string} directory
 */
export function setRepositoryField(archive, address, directory) {
  const cwd = createTempFolder();
  const file = path.resolve(archive);
  // Repack only the original entries, because the npm registry rejects archives with directory entries.
  const names = execFileSync("tar", ["-tzf", file]);
  execFileSync("tar", ["-xzf", file], { cwd });
  const manifest = path.join(cwd, "package/package.json");
  writeJson(manifest, { ...readJson(manifest), repository: { type: "git", url: `git+${address}.git`, directory } });
  fs.writeFileSync(path.join(cwd, "names"), names);
  // `COPYFILE_DISABLE` stops macOS's tar from adding its own metadata files.
  execFileSync("tar", ["-czf", file, "-T", "names"], { cwd, env: { ...process.env, COPYFILE_DISABLE: "1" } });
}
