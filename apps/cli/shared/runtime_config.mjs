// Writes the Worker and workerd's configuration into a folder, from the settings in wrangler.toml.

import fs from "node:fs";
import path from "node:path";
import { Failure } from "./failure.mjs";

/**
 * @typedef {object} WorkerConfig The keys of wrangler.toml that workerd needs.
 * @property {string} name
 * @property {string} main The absolute path of the entry point. The other modules are in the same folder.
 * @property {string} compatibility_date
 * @property {string[]} [compatibility_flags]
 * @property {Record<string, unknown>} [vars]
 * @property {{ bindings: { name: string, class_name: string }[] }} [durable_objects]
 * @property {{ new_sqlite_classes?: string[] }[]} [migrations]
 * @property {{ directory: string, binding: string }} [assets]
 *
 * @typedef {object} RuntimeOptions
 * @property {Record<string, unknown>} [variables] Variables whose values are written to the configuration file.
 * @property {string[]} [secrets] The names of variables that workerd reads from its environment. They override
 *   `variables`.
 * @property {string} site The folder of static files.
 * @property {string} state The folder where the Durable Objects store their data.
 * @property {string[]} [v8Flags] Flags for workerd's JavaScript engine.
 */

/**
 * Returns the V8 flags from the environment variable that wrangler and Miniflare also read, so that one variable
 * configures every workerd instance.
 */
export const v8FlagsFromEnv = () => process.env.MINIFLARE_WORKERD_V8_FLAGS?.match(/\S+/g) ?? [];

/** workerd's module types, keyed by file extension. */
const MODULE_KINDS = new Map([
  [".js", "esModule"],
  [".mjs", "esModule"],
  [".wasm", "wasm"],
]);

/** The compatibility date of `assets.js`. */
const ASSETS_DATE = "2026-11-01";

/**
 * Writes the Worker's modules and a workerd configuration into `folder`, and returns the path of the configuration
 * file. The socket that it defines is named `http`.
 * @param {string} folder @param {WorkerConfig} config @param {RuntimeOptions} options
 */
export function writeWorkerdFiles(folder, config, options) {
  const modules = copyWorker(config.main, path.join(folder, "worker"));
  fs.copyFileSync(new URL("assets.js", import.meta.url), path.join(folder, "assets.js"));
  const file = path.join(folder, "config.capnp");
  fs.writeFileSync(file, renderWorkerdConfig(config, modules, options));
  return file;
}

/**
 * Returns an id for the build whose entry point is `main`, from that file's inode and modification time. In a checkout,
 * each new build replaces the whole folder.
 */
export function readBuildId(/** @type {string} */ main) {
  const file = fs.statSync(main, { throwIfNoEntry: false });
  if (!file) throw new Failure(`${main} is missing; in a checkout, run \`cargo xtask dev\` without --no-build`);
  return `${file.ino} ${file.mtimeMs}`;
}

/**
 * Copies the entry point `main` and its sibling modules into `folder`. Returns their names, starting with the entry
 * point.
 */
export function copyWorker(/** @type {string} */ main, /** @type {string} */ folder) {
  const build = readBuildId(main);
  const source = path.dirname(main);
  const entry = path.basename(main);
  const others = fs.readdirSync(source).filter((name) => name !== entry && MODULE_KINDS.has(path.extname(name)));
  const names = [entry, ...others.sort()];
  fs.mkdirSync(folder, { recursive: true });
  for (const name of names) fs.copyFileSync(path.join(source, name), path.join(folder, name));
  if (readBuildId(main) !== build) throw new Failure(`a build replaced ${source} while it was being copied`);
  return names;
}

/** @param {WorkerConfig} config @param {string[]} modules @param {RuntimeOptions} options */
function renderWorkerdConfig(config, modules, { variables = {}, secrets = [], site, state, v8Flags = [] }) {
  const objects = config.durable_objects?.bindings ?? [];
  const withSql = (config.migrations ?? []).flatMap((migration) => migration.new_sqlite_classes ?? []);
  const services = [
    `name = "worker", worker = .worker`,
    `name = "state", disk = (path = ${quoteString(state)}, writable = true)`,
    // Unlike on Cloudflare, local and private addresses are allowed, because a blockchain node may be running there.
    `name = "internet", network = (allow = ["public", "private", "local"], tlsOptions = (trustBrowserCas = true))`,
    // Webhooks and Web Push use this service, because callers choose their URLs. workerd checks every address that a
    // host name resolves to.
    `name = "public", network = (allow = ["public"], tlsOptions = (trustBrowserCas = true))`,
    ...(config.assets
      ? [`name = "site", disk = (path = ${quoteString(site)})`, `name = "assets", worker = .assets`]
      : []),
  ];
  const embedded = modules.map(
    (name) =>
      `name = ${quoteString(name)}, ${MODULE_KINDS.get(path.extname(name))} = embed ${quoteString(`worker/${name}`)}`,
  );
  const namespaces = objects.map(({ class_name: name }) => {
    // The key is the name of the class's storage folder, and determines the ids of its objects.
    const key = `${config.name}-${name}`;
    return `className = ${quoteString(name)}, uniqueKey = ${quoteString(key)}, enableSql = ${withSql.includes(name)}`;
  });
  const bindings = [
    ...objects.map(({ name, class_name }) => formatBinding(name, "durableObjectNamespace", class_name)),
    ...Object.entries(variables)
      .filter(([name]) => !secrets.includes(name))
      .map(([name, value]) =>
        typeof value === "string"
          ? formatBinding(name, "text", value)
          : formatBinding(name, "json", JSON.stringify(value)),
      ),
    ...secrets.map((name) => formatBinding(name, "fromEnvironment", name)),
    formatBinding("ConclavePublicNetwork", "service", "public"),
    ...(config.assets ? [formatBinding(config.assets.binding, "service", "assets")] : []),
  ];
  return `using Workerd = import "/workerd/workerd.capnp";

const config :Workerd.Config = (
  services = ${formatList(services)},
  sockets = [(name = "http", http = (), service = "worker")],${v8Flags.length > 0 ? `\n  v8Flags = [${v8Flags.map(quoteString).join(", ")}],` : ""}
);

const worker :Workerd.Worker = (
  modules = ${formatList(embedded)},
  compatibilityDate = ${quoteString(config.compatibility_date)},
  compatibilityFlags = [${(config.compatibility_flags ?? []).map(quoteString).join(", ")}],
  durableObjectStorage = (localDisk = "state"),
  durableObjectNamespaces = ${formatList(namespaces)},
  bindings = ${formatList(bindings)},
);

const assets :Workerd.Worker = (
  modules = [(name = "assets.js", esModule = embed "assets.js")],
  compatibilityDate = ${quoteString(ASSETS_DATE)},
  bindings = [(name = "SITE", service = "site")],
);
`;
}

/** @type {(name: string, kind: string, value: string) => string} */
const formatBinding = (name, kind, value) => `name = ${quoteString(name)}, ${kind} = ${quoteString(value)}`;

/** Formats a list of Cap'n Proto structs, one per line so that an operator can edit them. */
const formatList = (/** @type {string[]} */ items) => `[\n${items.map((item) => `    (${item}),\n`).join("")}  ]`;

/** Formats a Cap'n Proto string literal. `JSON.stringify` is unsuitable, because Cap'n Proto has no `\u` escape. */
function quoteString(/** @type {string} */ text) {
  const escaped = text
    .replace(/["\\]/g, "\\$&")
    // oxlint-disable-next-line no-control-regex -- It escapes them.
    .replace(/[\0-\x1f\x7f]/g, (control) => `\\x${Buffer.from(control).toString("hex")}`);
  return `"${escaped}"`;
}
