// The folder that `cargo xtask release` writes: npm archives, and their checksums in the format of `sha256sum`.

import { createHash } from "node:crypto";
import fs from "node:fs";
import path from "node:path";
import { Failure, UsageFailure } from "../shared/failure.mjs";
import { readJson } from "../shared/files.mjs";
import { GATEWAY_PREFIX, PACKAGE, manifest } from "../shared/package_contents.mjs";

export const CHECKSUMS = "SHA256SUMS";

/** Returns the file name that `npm pack` gives to a package of this release. */
export const archiveName = (/** @type {string} */ name) =>
  `${name.replace("@", "").replace("/", "-")}-${manifest.version}.tgz`;

/** Hashes a file in chunks, so that its size does not matter. */
function checksumOf(/** @type {string} */ folder, /** @type {string} */ file) {
  const hash = createHash("sha256");
  const chunk = Buffer.alloc(1 << 20);
  const descriptor = fs.openSync(path.join(folder, file), "r");
  try {
    for (let length; (length = fs.readSync(descriptor, chunk)) > 0; ) hash.update(chunk.subarray(0, length));
  } finally {
    fs.closeSync(descriptor);
  }
  return hash.digest("hex");
}

/** Writes the checksums of all files in the folder. */
export function writeChecksums(/** @type {string} */ folder) {
  fs.writeFileSync(
    path.join(folder, CHECKSUMS),
    fs
      .readdirSync(folder)
      .sort()
      .map((file) => `${checksumOf(folder, file)}  ${file}\n`)
      .join(""),
  );
}

/**
 * Throws if a package's archive is missing or does not match its checksum.
 * @param {string} folder @param {string} name @param {string} checksums The text of the folder's `CHECKSUMS` file.
 */
export function checkArchive(folder, name, checksums) {
  // An asterisk before the name marks binary mode, which is the default of `sha256sum` on Windows.
  const entries = [...checksums.matchAll(/([\da-f]{64})\s+\*?(\S+)/gi)];
  const expected = entries.find(([, , file]) => file === archiveName(name))?.[1];
  if (expected?.toLowerCase() === checksumOf(folder, archiveName(name))) return;
  throw new Failure(
    `${path.join(folder, archiveName(name))} does not match its checksum; download or build the release again`,
  );
}

/** Returns the names of the gateway packages in a release folder. */
export function listGatewayPackages(/** @type {string} */ folder) {
  const names = fs
    .readdirSync(folder)
    .map((file) => ({ file, name: GATEWAY_PREFIX + /-gateway-(\w+-\w+)-/.exec(file)?.[1] }));
  return names.filter(({ file, name }) => file === archiveName(name)).map(({ name }) => name);
}

/**
 * Returns the URL that the `conclave` package in `folder` was installed from, according to the `.package-lock.json`
 * that npm and npx keep next to it.
 * @param {string} folder @returns {string | undefined}
 */
export function installedFrom(folder) {
  const record = path.join(folder, "../.package-lock.json");
  return fs.existsSync(record) ? readJson(record).packages?.["node_modules/conclave"]?.resolved : undefined;
}

/** Returns the release folder that this package was installed from. Throws if the folder cannot be found. */
export function ownReleaseFolder() {
  const source = installedFrom(PACKAGE);
  if (source?.startsWith("file:")) {
    const folder = path.dirname(path.resolve(PACKAGE, "../..", source.slice("file:".length)));
    if (fs.existsSync(path.join(folder, CHECKSUMS))) return folder;
  }
  throw new UsageFailure(
    `this release is not on npm; pass the folder that contains its archives and ${CHECKSUMS} with --from`,
  );
}
