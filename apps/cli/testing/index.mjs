// `conclave/testing`: runs a Worker on wrangler's test harness. `index.d.mts` documents the exports.

/** @import { Unstable_RawConfig as Config } from "wrangler" */
/** @import { AppOptions, BackendOptions, TestServer } from "./index.mjs" */
import { randomUUID } from "node:crypto";
import fs from "node:fs";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { types } from "node:util";
import { waitUntilServing } from "../dev/health.mjs";
import { createTempFolder } from "../shared/files.mjs";
import { workerConfig } from "../shared/package_contents.mjs";
import { findWrangler } from "../shared/project_wrangler.mjs";

/** The timeout for the Worker's first response after it has started, in milliseconds. */
const ANSWER_MS = 60_000;

/** @type {string | undefined} */
let emptyFolder;

/** @param {AppOptions} options */
export async function startApp({ config: given, prefix = "/conclave", vars, ...others } = {}) {
  reject("startApp", others);
  const file = typeof given === "object" || given?.startsWith("file:") ? fileURLToPath(given) : given;
  const wrangler = findWrangler(file && path.dirname(file)).load();
  // Pass wrangler's harness a modified copy of the configuration, or it would run the build command and require built
  // assets.
  /** @type {{ rawConfig: Config, configPath?: string }} */
  const { rawConfig, configPath } = Reflect.get(wrangler, "experimental_readRawConfig")({ config: file });
  if (configPath === undefined) throw new Error("startApp could not find wrangler.jsonc; pass its path as `config`");
  const root = path.resolve(path.dirname(configPath));
  const { build, env, assets, ...config } = rawConfig;
  const isBuilt = assets?.directory !== undefined && fs.existsSync(path.resolve(root, assets.directory));
  const files = assets && (isBuilt ? assets : { ...assets, directory: (emptyFolder ??= createTempFolder()) });
  return start(wrangler, root, { ...config, assets: files }, { prefix, vars });
}

/** @param {BackendOptions} options */
export async function startBackend({ vars, ...others } = {}) {
  reject("startBackend", others);
  const { assets, ...config } = workerConfig();
  // Use the packaged Worker's folder as the root, so that no `.dev.vars` is picked up.
  const root = path.dirname(config.main);
  return start(findWrangler().load(), root, /** @type {Config} */ (config), {
    vars: { CONCLAVE_FILES_ENABLED: "true", ...vars },
  });
}

/**
 * @param {typeof import("wrangler")} wrangler @param {string} root @param {Config} config
 * @param {AppOptions} options @returns {Promise<TestServer>}
 */
async function start(wrangler, root, config, { prefix = "", vars }) {
  // Stop wrangler from fetching a sample `request.cf` from Cloudflare on every start.
  process.env.CLOUDFLARE_CF_FETCH_ENABLED ??= "false";
  // A client ties its store to the identifier, so a unique one keeps stores from earlier tests from interfering.
  const defaults = { CONCLAVE_IDENTIFIER: `test-${randomUUID()}`, CONCLAVE_REQUEST_LOGGER: "false" };
  // Pass the variables as secrets, because only secrets override the values in `.dev.vars`.
  const worker = { config, secrets: { ...defaults, ...vars } };
  const harness = wrangler.createTestHarness({ root, workers: [worker] });
  const logs = () => harness.getLogs().map(({ message }) => message);
  const stop = () => harness.close();
  try {
    const { origin } = (await harness.listen()).url;
    const url = origin + prefix.replace(/\/$/, "");
    const reason = await waitUntilServing(url, AbortSignal.timeout(ANSWER_MS));
    if (reason !== undefined) throw new Error(`the backend at ${url} is not serving: ${reason}`);
    return {
      origin,
      url,
      fetch: (target, init) => fetch(new URL(target, origin), init),
      logs,
      stop,
      [Symbol.asyncDispose]: stop,
    };
  } catch (cause) {
    const message = [types.isNativeError(cause) ? cause.message : cause, ...new Set(logs())].join("\n");
    await stop();
    throw new Error(message, { cause });
  }
}

function reject(/** @type {string} */ name, /** @type {object} */ unknownOptions) {
  const [option] = Object.keys(unknownOptions);
  if (option !== undefined) throw new TypeError(`${name} has no option \`${option}\``);
}
