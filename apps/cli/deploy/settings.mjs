// Reads the user's wrangler.jsonc the same way as `wrangler deploy`, and checks that it contains what Conclave needs.

/** @import { Unstable_Config as Config } from "wrangler" */
import path from "node:path";
import { Failure } from "../shared/failure.mjs";
import { workerConfig } from "../shared/package_contents.mjs";
import { SECRET_NAME } from "../shared/variables.mjs";

/**
 * @typedef {Pick<
 *   Config,
 *   | "account_id" | "compatibility_flags" | "compliance_region" | "durable_objects" | "exports" | "migrations"
 *   | "r2_buckets"
 * > & { file: string, name: string, vars: Record<string, unknown> }} Settings The project's wrangler configuration.
 *   `file` is the path of the configuration file that the user edits. `vars` contains only the backend's variables.
 */

/**
 * Reads and validates the project's wrangler configuration. Throws if it is missing or cannot run the backend.
 * @param {typeof import("wrangler")} wrangler
 * @param {{ config?: string, env?: string }} choice
 * @returns {Settings}
 */
export function readSettings(wrangler, choice) {
  const config = readWranglerConfig(wrangler, choice);
  if (config.userConfigPath === undefined)
    throw new Failure("no wrangler.jsonc found in this folder; run `conclave init` to create a project");
  const file = path.relative(".", config.userConfigPath);
  const vars = Object.fromEntries(Object.entries(config.vars).filter(([name]) => name.startsWith("CONCLAVE_")));
  const settings = { ...config, file, name: config.name ?? "", vars };
  const mistake = findConfigError(settings);
  if (mistake) throw new Failure(`${file}: ${mistake}`);
  return settings;
}

/** Returns the compatibility flags that the backend is tested with but the project does not set. */
export function missingCompatibilityFlags(/** @type {Settings} */ { compatibility_flags: own }) {
  return (workerConfig().compatibility_flags ?? []).filter((flag) => !own.includes(flag));
}

/**
 * Returns the flags that make `wrangler deploy` restart the Durable Objects at once, unless the app has chosen a
 * strategy. By default, they keep running with their old code and secrets for up to five minutes, and a stream that was
 * opened with a revoked key would stay open.
 */
export function codeUpdateFlags(/** @type {Settings} */ { durable_objects }) {
  return durable_objects.code_update_strategy ? [] : ["--durable-objects-code-update-mode=immediate"];
}

/** @param {typeof import("wrangler")} wrangler @param {{ config?: string, env?: string }} choice @returns {Config} */
function readWranglerConfig(wrangler, { config, env }) {
  try {
    // Follow the redirect, because after `vite build` wrangler uploads the configuration that the build generated.
    return wrangler.unstable_readConfig({ config, env }, { hideWarnings: true, useRedirectIfAvailable: true });
  } catch (error) {
    const { message, location } = /** @type {Error & { location?: { file: string, line: number } }} */ (error);
    throw new Failure(
      `wrangler cannot read ${location ? `${location.file}:${location.line}` : "its configuration"}: ${message}`,
    );
  }
}

function findConfigError(/** @type {Settings} */ { name, vars, durable_objects }) {
  if (name === "") return "`name` is missing";
  if (!vars.CONCLAVE_IDENTIFIER) return "CONCLAVE_IDENTIFIER is missing from `vars`";
  const secret = Object.keys(vars).find((variable) => SECRET_NAME.test(variable));
  if (secret) return `secrets must not be stored in \`vars\`; use \`npx wrangler secret put ${secret}\``;
  const bound = durable_objects.bindings.map((binding) => binding.name);
  const unbound = workerConfig().durable_objects?.bindings.find((binding) => !bound.includes(binding.name));
  return unbound && `the binding ${JSON.stringify(unbound)} is missing from \`durable_objects\``;
}
