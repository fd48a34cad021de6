// Locates the contents of the installed package, which `tools/assemble_package.mjs` puts together.

/** @import { WorkerConfig } from "./runtime_config.mjs" */
import fs from "node:fs";
import path from "node:path";
import { copy, readJson } from "./files.mjs";

/** The folder of this package. */
export const PACKAGE = path.dirname(import.meta.dirname);

/**
 * @type {{ version: string, license: string, private?: boolean }} The package's package.json. `private` is set unless
 *   it was built for npm.
 */
export const manifest = readJson(path.join(PACKAGE, "package.json"));

/** The prefix of a gateway package's name, which is followed by a platform such as `linux-x64`. */
export const GATEWAY_PREFIX = "@conclave/gateway-";
export const GATEWAY_PROGRAM = "bin/conclave-gateway";

/** The name of the file that lists the licences of a package's third-party code. See docs/releases.md. */
export const NOTICES = "THIRD_PARTY_NOTICES.txt";

/** The name of the user's folder of static files, which is also the URL path under which they are served. */
export const APP = "app";

/** Returns the path of a build artefact in `dist`. */
export const distPath = (/** @type {string} */ name) => path.join(PACKAGE, "dist", name);

/** Copies the built site into the folder `site` for a bundle, together with the user's app if there is one. */
export function copySite(/** @type {string} */ site) {
  copy(distPath("site"), site);
  // Hidden files such as .env must not become public. `dev` does not serve them either.
  const filter = (/** @type {string} */ file) => !path.basename(file).startsWith(".");
  if (fs.existsSync(APP)) fs.cpSync(APP, path.join(site, APP), { recursive: true, dereference: true, filter });
}

/**
 * @returns {WorkerConfig} The settings from the repository's wrangler.toml, with `main` pointing to the packaged
 *   Worker.
 */
export function workerConfig() {
  const config = readJson(distPath("wrangler.json"));
  return { ...config, main: distPath(config.main) };
}
