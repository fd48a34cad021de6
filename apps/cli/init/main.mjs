// `conclave init`: copies an app from `templates/` to a new folder, and installs its packages.

/** @import { Template } from "./command.mjs" */
import { randomBytes } from "node:crypto";
import fs from "node:fs";
import path from "node:path";
import { copy, readJson, writeJson } from "../shared/files.mjs";
import { manifest } from "../shared/package_contents.mjs";
import { newSecret } from "../shared/secrets.mjs";
import { readText } from "../shared/text_file.mjs";
import { LAYERS, defineInit } from "./command.mjs";
import { install, MANAGER } from "./install.mjs";
import { CHECKSUMS, archiveName, checkArchive, listGatewayPackages, ownReleaseFolder } from "./release_folder.mjs";

const STAND_IN_LOGIN = ["# For local development only: see worker/login.ts.", "STAND_IN_LOGIN=local"];

const OPERATOR_TOKEN = [
  "# Used by `conclave operate` on this machine. `conclave deploy` generates a separate token.",
  `CONCLAVE_OPERATOR_TOKEN=${newSecret()}`,
];

const MODEL = [
  "# The assistant's model: any OpenAI-compatible API. README.md has examples.",
  "MODEL_URL=",
  "MODEL_NAME=",
  "MODEL_API_KEY=",
];

/** @type {Record<Template, string[]>} The lines of each template's `.dev.vars`. */
const VARIABLES = {
  chat: [...STAND_IN_LOGIN, ...OPERATOR_TOKEN],
  assistant: [...MODEL, ...STAND_IN_LOGIN, ...OPERATOR_TOKEN],
  plain: [],
};

const PACKAGES = ["@conclave/client", "conclave"];

const QUIET_LOG = ["# Stops the backend from logging every call.", "CONCLAVE_REQUEST_LOGGER=false"];

/** Cloudflare's limit on the length of a Worker's name when preview URLs are enabled. */
const WORKER_NAME_LENGTH_MAX = 54;

/**
 * The folder in the app that holds a copy of an unpublished release, so that the app can also be installed on another
 * machine.
 */
const VENDOR = "vendor";

/**
 * The entries of the new app's `.gitignore`. They include the backups, agent stores and export that the guides create
 * in the app's folder, which contain private keys or messages.
 */
const IGNORED = [
  "node_modules/",
  "/dist/",
  ".conclave/",
  ".wrangler/",
  ".dev.vars",
  "/self-hosted/",
  "/backups/",
  "/*.db",
  "/*.db-*",
  "/*.db.lock",
  "/*.db.owner",
  "/history.jsonl",
];

export const main = defineInit(async ({ folder, template, from, shouldInstall }) => {
  const release = from ?? (manifest.private ? ownReleaseFolder() : undefined);
  writeApp(folder, template, preparePackages(folder, release));
  warnOfOldNode(template);
  if (shouldInstall) await install(folder);
  const steps = [
    `cd ${/\s/.test(folder) ? `"${folder}"` : folder}`,
    ...(shouldInstall ? [] : [`${MANAGER} install`]),
    `${MANAGER} run dev`,
  ];
  console.log(`\nYour app is ready. Start it with:\n\n  ${steps.join("\n  ")}\n`);
  console.log("Then open the address that it prints. See the app's README.md for a guide to its files.\n");
});

/**
 * Returns the `package.json` specifiers for Conclave's packages. If a `release` folder is given, its archives are
 * verified and copied into the app. Otherwise the packages come from the npm registry.
 * @param {string} folder
 * @param {string | undefined} release
 */
function preparePackages(folder, release) {
  const gateways = release === undefined ? [] : listGatewayPackages(release);
  if (release !== undefined) {
    const names = [...PACKAGES, ...gateways];
    const checksums = readText(path.join(release, CHECKSUMS));
    for (const name of names) checkArchive(release, name, checksums);
    for (const file of names.map(archiveName)) copy(path.join(release, file), path.join(folder, VENDOR, file));
  }
  const sources = (/** @type {string[]} */ names) =>
    Object.fromEntries(
      names.map((name) => [
        name,
        release === undefined ? `^${manifest.version}` : `file:${VENDOR}/${archiveName(name)}`,
      ]),
    );
  return { required: sources(PACKAGES), optional: gateways.length > 0 ? sources(gateways) : undefined };
}

/** @param {string} folder @param {Template} template @param {ReturnType<typeof preparePackages>} sources */
function writeApp(folder, template, { required, optional }) {
  const file = (/** @type {string} */ name) => path.join(folder, name);
  for (const layer of layersOf(template)) copy(layer, folder);
  // These two files are generated, because git and npm would not preserve them in a template.
  fs.writeFileSync(file(".gitignore"), `${IGNORED.join("\n")}\n`);
  fs.writeFileSync(file(".dev.vars"), `${[...VARIABLES[template], ...QUIET_LOG].join("\n")}\n`);

  const { dependencies, devDependencies, ...rest } = manifestOf(template);
  // `heldBack` explains why some dependencies are not upgraded, which only matters to the template's maintainers.
  delete rest.heldBack;
  writeJson(file("package.json"), {
    ...rest,
    dependencies: { ...required, ...dependencies },
    devDependencies,
    optionalDependencies: optional,
  });

  const name = workerName(folder);
  const settings = fs
    .readFileSync(file("wrangler.jsonc"), "utf8")
    .replace("{{name}}", name)
    .replace("{{identifier}}", `${name}-${randomBytes(4).toString("hex")}`);
  fs.writeFileSync(file("wrangler.jsonc"), settings);
}

/** Returns the folders that make up a template, in the order in which they are copied. */
function layersOf(/** @type {Template} */ template) {
  return LAYERS[template].map((layer) => new URL(`templates/${layer}/`, import.meta.url));
}

/** Returns the `package.json` of a template's first layer that has one, with the `dependencies` of all layers. */
function manifestOf(/** @type {Template} */ template) {
  const files = layersOf(template).map((layer) => new URL("package.json", layer));
  const manifests = files.filter((file) => fs.existsSync(file)).map((file) => readJson(file));
  return { ...manifests[0], dependencies: Object.assign({}, ...manifests.map(({ dependencies }) => dependencies)) };
}

/**
 * Warns if this Node version is too old for the new app. This command supports older versions than the app's tools do,
 * and those would only fail after the lengthy installation.
 */
function warnOfOldNode(/** @type {Template} */ template) {
  const needed = manifestOf(template).engines.node.replace(">=", "");
  const { node } = process.versions;
  if (node.localeCompare(needed, "en", { numeric: true }) < 0)
    console.error(`warning: the app needs Node ${needed} or later, but you are running ${node}`);
}

/** Derives a Worker name from the folder's name, within Cloudflare's limits on length and characters. */
function workerName(/** @type {string} */ folder) {
  const start = path.basename(path.resolve(folder)).toLowerCase().slice(0, WORKER_NAME_LENGTH_MAX);
  return start.match(/[a-z\d]+/g)?.join("-") ?? "my-app";
}
