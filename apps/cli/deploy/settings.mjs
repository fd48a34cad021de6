// conclave.toml: the user's part of the Worker's configuration. It has wrangler's keys, and is laid over the release's own.

import fs from "node:fs";
import { parse, stringify } from "smol-toml";
import { Failure, messageOf } from "../shared/failure.mjs";
import { workerConfig } from "../shared/package.mjs";

/** @typedef {{ name: string, account_id?: string, vars: Record<string, unknown>, r2_buckets?: { binding: string, bucket_name?: string }[] }} Settings */

export const SETTINGS_FILE = "conclave.toml";

/** The names that Cloudflare allows on workers.dev. */
export const WORKER_NAME = /^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$/;

/** Keys that the release decides. They are ignored, so that the wrangler.toml of an older checkout works as it is. */
const RELEASE_KEYS = [
  "main",
  "build",
  "no_bundle",
  "compatibility_date",
  "compatibility_flags",
  "assets",
  "durable_objects",
  "migrations",
];

const HEADER = `# The settings of your deployment. Commit this file, and keep secrets out of it.
# Never change name, account_id, CONCLAVE_IDENTIFIER or CONCLAVE_JURISDICTION: your data is tied to them.
# Your site lists all variables at /docs/configuration/. Put other keys of wrangler.toml, such as routes, above [vars].

`;

/** @returns {Settings | undefined} The saved settings, or nothing before the first deploy. */
export function readSettings() {
  if (!fs.existsSync(SETTINGS_FILE)) return undefined;
  try {
    const settings = /** @type {Settings} */ (parse(fs.readFileSync(SETTINGS_FILE, "utf8")));
    if (typeof settings.name !== "string" || !WORKER_NAME.test(settings.name))
      throw new Error("name must have only a-z, 0-9 and inner hyphens");
    if (!settings.vars?.CONCLAVE_IDENTIFIER) throw new Error("CONCLAVE_IDENTIFIER is missing under [vars]");
    return settings;
  } catch (error) {
    throw new Failure(`${SETTINGS_FILE}: ${messageOf(error)}`);
  }
}

/** Creates the file. From then on only the user changes it, so comments are never lost. */
export function createSettings(/** @type {Settings} */ settings) {
  fs.writeFileSync(SETTINGS_FILE, HEADER + stringify(settings), { flag: "wx" });
}

/** The whole configuration for wrangler. `site` is the folder of the static files. */
export function wranglerConfig(/** @type {Settings} */ settings, /** @type {string} */ site) {
  const release = workerConfig();
  const own = Object.fromEntries(Object.entries(settings).filter(([key]) => !RELEASE_KEYS.includes(key)));
  return { ...release, ...own, assets: { ...release.assets, directory: site } };
}
