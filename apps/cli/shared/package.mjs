// What the installed package contains. `tools/pack.mjs` puts it there.

/** @import { WorkerConfig } from "./runtime_config.mjs" */
import fs from "node:fs";
import path from "node:path";
import { Failure } from "./failure.mjs";
import { copy, readJson } from "./files.mjs";

/** The folder of this package. */
export const PACKAGE = path.dirname(import.meta.dirname);

/** @type {{ version: string, license: string, private?: boolean }} `private` is set unless the package was made for npm. */
export const manifest = readJson(path.join(PACKAGE, "package.json"));

/** A gateway package has this name, followed by a platform such as `linux-x64`. */
export const GATEWAY_PREFIX = "@conclave/gateway-";
export const GATEWAY_PROGRAM = "bin/conclave-gateway";

/** The licences of other people's code in a package. See docs/releases.md. */
export const NOTICES = "THIRD_PARTY_NOTICES.txt";

/** The user's folder of static files, and its path on the site. */
export const APP = "app";

/** The path of a built part. Fails in the repository, where `apps/cli` has only sources. */
export function built(/** @type {string} */ name) {
  const file = path.join(PACKAGE, "dist", name);
  if (fs.existsSync(file)) return file;
  throw new Failure("this copy of the command is not built; run `cargo xtask release` and follow docs/quick-start.md");
}

/** Copies the site for a bundle, with the user's app if there is one. */
export function copySite(/** @type {string} */ site) {
  copy(built("site"), site);
  // Hidden files such as .env must not become public. `dev` does not serve them either.
  const filter = (/** @type {string} */ file) => !path.basename(file).startsWith(".");
  if (fs.existsSync(APP)) fs.cpSync(APP, path.join(site, APP), { recursive: true, dereference: true, filter });
}

/** @returns {WorkerConfig} The repository's wrangler.toml, with the packaged Worker as its `main`. */
export function workerConfig() {
  const config = readJson(built("wrangler.json"));
  return { ...config, main: built(config.main) };
}
