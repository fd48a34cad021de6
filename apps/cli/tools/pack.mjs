// Packs the build outputs as a release. `cargo xtask release` builds them and then runs this script from the repository
// root:
//
//   node apps/cli/tools/pack.mjs FOLDER [--for-npm] [--gateway=PLATFORM=PROGRAM]...

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { parseArgs } from "node:util";
import { archiveName, writeChecksums } from "../init/release_folder.mjs";
import { copy, readJson, createTempFolder, writeJson } from "../shared/files.mjs";
import { GATEWAY_PREFIX, GATEWAY_PROGRAM, NOTICES, manifest } from "../shared/package_contents.mjs";
import { assemblePackage } from "./assemble_package.mjs";
import { setRepositoryField, parseRepositoryUrl } from "./repository_url.mjs";

const { version, license } = manifest;
const {
  values,
  positionals: [output],
} = parseArgs({
  options: { "for-npm": { type: "boolean" }, gateway: { type: "string", multiple: true, default: [] } },
  allowPositionals: true,
});

const repository = values["for-npm"] ? parseRepositoryUrl(fs.readFileSync("Cargo.toml", "utf8")) : undefined;
if (values["for-npm"]) checkSecurityContact();
checkVersions();
fs.rmSync(output, { recursive: true, force: true });
fs.mkdirSync(output, { recursive: true });
for (const [name, folder, source] of [
  ["@conclave/client", "target/npm", "web-client"],
  ["@conclave/agent", "target/npm-agent", "apps/agent"],
]) {
  copy(path.join(folder, archiveName(name)), path.join(output, archiveName(name)));
  recordRepositoryInArchive(name, source);
}
packCli(values.gateway.map(packGateway));
writeChecksums(output);

/** Throws if SECURITY.md still has its placeholder, because users need a contact for reporting vulnerabilities. */
function checkSecurityContact() {
  if (fs.readFileSync("SECURITY.md", "utf8").includes("TO FILL IN"))
    throw new Error("fill in the security contact in SECURITY.md before you build packages for npm");
}

/**
 * Asserts that all packages share one version, have a changelog section for it, and depend on the same versions that
 * the tests use.
 */
function checkVersions() {
  const tested = readJson("package.json").devDependencies;
  for (const file of ["apps/cli", "apps/agent", "web-client"].map((folder) => `${folder}/package.json`)) {
    const { version: own, dependencies = {} } = readJson(file);
    assert.equal(own, version, `${file} must have version ${version}`);
    for (const name in dependencies)
      assert.equal(dependencies[name], tested[name], `${file} must depend on ${name} ${tested[name]}`);
  }
  for (const file of ["apps/cli", "apps/agent", "web-client", "apps/gateway"].map(
    (folder) => `${folder}/CHANGELOG.md`,
  )) {
    assert.ok(fs.readFileSync(file, "utf8").includes(`\n## ${version}\n`), `${file} has no section for ${version}`);
  }
}

/** Packs the gateway executable given as `PLATFORM=PROGRAM`, and returns the package's name. */
function packGateway(/** @type {string} */ argument) {
  const [platform, program] = argument.split(/=(.*)/);
  const [os, cpu] = platform.split("-");
  const name = GATEWAY_PREFIX + platform;
  const folder = createTempFolder();
  copy(program, path.join(folder, GATEWAY_PROGRAM));
  for (const file of ["CHANGELOG.md", "README.md", NOTICES]) copy(`apps/gateway/${file}`, path.join(folder, file));
  const description = `Native gRPC for the conclave command, on ${platform}.`;
  pack(folder, { name, version, description, license, os: [os], cpu: [cpu], preferUnplugged: true });
  recordRepositoryInArchive(name, "apps/gateway");
  return name;
}

function packCli(/** @type {string[]} */ gateways) {
  const folder = createTempFolder();
  assemblePackage(folder);
  // An unpublished package must not list the gateways as dependencies, because somebody else could own those names on
  // npm.
  const optionalDependencies = Object.fromEntries(gateways.map((name) => [name, version]));
  pack(folder, { ...manifest, ...(values["for-npm"] ? { optionalDependencies } : { private: true }) });
  recordRepositoryInArchive("conclave", "apps/cli");
}

/**
 * Records the repository URL and the folder `source` in the archive of the package `name`. Does nothing unless the
 * release is for npm.
 */
function recordRepositoryInArchive(/** @type {string} */ name, /** @type {string} */ source) {
  if (repository !== undefined) setRepositoryField(path.join(output, archiveName(name)), repository, source);
}

function pack(/** @type {string} */ folder, /** @type {object} */ packageJson) {
  writeJson(path.join(folder, "package.json"), packageJson);
  copy("LICENSE", path.join(folder, "LICENSE"));
  execFileSync("npm", ["pack", "--loglevel=error", "--pack-destination", path.resolve(output)], { cwd: folder });
}
