// Reads the checkout's wrangler.toml for workerd.
//
// Cloudflare, `wrangler dev` and the local server share this file. An unknown key is an error, because ignoring it
// could make the local Worker behave differently.

/** @import { WorkerConfig } from "../shared/runtime_config.mjs" */
import fs from "node:fs";
import path from "node:path";
import { types } from "node:util";
import { parse } from "smol-toml";
import { Failure, errorMessage } from "../shared/failure.mjs";

const REQUIRED = ["name", "main", "compatibility_date"];
const OPTIONAL = ["compatibility_flags", "vars", "durable_objects", "migrations", "assets"];

/**
 * Keys for building, deploying or monitoring, and for Cloudflare's own limits. `r2_buckets` is also ignored, because
 * workerd has no R2: without a bucket, old envelope bodies are archived in Durable Objects.
 */
const IGNORED =
  `$schema account_id base_dir build dev env find_additional_modules keep_vars limits logpush minify no_bundle
  observability placement preserve_file_names preview_urls r2_buckets ratelimits route routes rules send_metrics
  tail_consumers upload_source_maps workers_dev`.split(/\s+/);

/** The migration kinds that move or delete storage, which the local server does not support. */
const NOT_MIGRATED = ["renamed_classes", "transferred_classes", "deleted_classes"];

/**
 * Parses wrangler.toml and makes its `main` path absolute. Throws an error that names any missing or unsupported key.
 * @returns {WorkerConfig & { build?: object }}
 */
export function readWranglerFile(file = "wrangler.toml") {
  try {
    const config = /** @type {WorkerConfig} */ (/** @type {unknown} */ (parse(fs.readFileSync(file, "utf8"))));
    validateConfig(config);
    return { ...config, main: path.resolve(path.dirname(file), config.main) };
  } catch (error) {
    throw new Failure(`${file}: ${errorMessage(error)}`);
  }
}

function validateConfig(/** @type {WorkerConfig} */ config) {
  const missing =
    REQUIRED.find((key) => !(key in config)) ?? (config.assets && !config.assets.binding && "assets.binding");
  if (missing) throw new Error(`\`${missing}\` is missing`);
  const unsupported = [
    ...unknownKeys([...REQUIRED, ...OPTIONAL, ...IGNORED], config),
    ...(config.durable_objects?.bindings ?? []).flatMap((binding) => unknownKeys(["name", "class_name"], binding)),
    ...(config.migrations ?? []).flatMap((migration) => NOT_MIGRATED.filter((key) => key in migration)),
  ].at(0);
  if (unsupported) {
    throw new Error(
      `the local server does not support \`${unsupported}\`: remove it, or add it to apps/cli/shared/runtime_config.mjs`,
    );
  }
  // Variables reach workerd as JSON, which cannot represent TOML dates.
  const dated = Object.entries(config.vars ?? {}).find(([, value]) => containsDateValue(value));
  if (dated) throw new Error(`write the date in vars.${dated[0]} as a string`);
}

/** @type {(known: string[], table: object) => string[]} */
const unknownKeys = (known, table) => Object.keys(table).filter((key) => !known.includes(key));

/** @type {(value: unknown) => boolean} */
const containsDateValue = (value) =>
  types.isDate(value) || (typeof value === "object" && Object.values(value ?? {}).some(containsDateValue));
