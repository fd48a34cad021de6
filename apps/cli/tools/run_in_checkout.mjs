// Runs a subcommand in a repository checkout, where `apps/cli` has only sources and the build outputs are in `target`.
//
// The subcommand runs from a temporary installation of the package, so it needs no special cases for a checkout and
// always uses the latest build. This file must load before `npm install` has run.

import fs from "node:fs";
import path from "node:path";
import { pathToFileURL } from "node:url";
import { archiveName } from "../init/release_folder.mjs";
import { asksForHelp, EXIT } from "../shared/command_line.mjs";
import { createTempFolder } from "../shared/files.mjs";
import { PACKAGE } from "../shared/package_contents.mjs";
import { GATEWAY_PACKAGE } from "../shared/native_binaries.mjs";
import { checkoutPath } from "./checkout_path.mjs";
import { unpack } from "./unpack.mjs";

const RELEASE = "target/packages";

/**
 * @typedef {object} Source A way to obtain the package in a checkout.
 * @property {string[]} needs The paths that must exist, relative to the checkout's root.
 * @property {string} remedy The command that creates them.
 * @property {() => Promise<string>} install Provides the package, and resolves with its folder.
 */

/** @type {Source} */
const FROM_SOURCES = { needs: ["node_modules"], remedy: "npm install", install: async () => PACKAGE };

/** @type {Source} */
const FROM_BUILD = {
  needs: ["node_modules", "target/client-package", "target/site", "target/worker"],
  remedy: "cargo xtask build",
  async install() {
    const folder = path.join(createTempNodeModules(), "conclave");
    (await import("./assemble_package.mjs")).assemblePackage(folder);
    return folder;
  },
};

/** @type {Source} */
const FROM_RELEASE = {
  needs: ["node_modules", path.join(RELEASE, archiveName("conclave"))],
  remedy: "cargo xtask release",
  async install() {
    const modules = createTempNodeModules();
    for (const name of ["conclave", GATEWAY_PACKAGE])
      unpack(checkoutPath(RELEASE, archiveName(name)), path.join(modules, name));
    return path.join(modules, "conclave");
  },
};

/**
 * The subcommands that do not run `FROM_BUILD`. `init` and `bundle` copy the build into something that gets deployed,
 * so they must not use the quick builds of `cargo xtask dev`.
 */
const SOURCES = new Map([
  ["operate", FROM_SOURCES],
  ["init", FROM_RELEASE],
  ["bundle", FROM_RELEASE],
]);

/**
 * The default options of subcommands in a checkout. The user's own come later, and so override them. `FROM_BUILD` has
 * no gateway, and without `--no-gateway`, `dev` would advise installing one from npm.
 */
const DEFAULT_OPTIONS = new Map([
  ["init", ["--from", checkoutPath(RELEASE)]],
  ["dev", ["--no-gateway"]],
]);

/**
 * Runs the subcommand `name`, whose entry point is `module`, and resolves with its exit code. If the checkout lacks
 * something that the subcommand needs, prints the command that creates it.
 * @param {string} name @param {string} module @param {string[]} args @param {number} failureStatus
 * @returns {Promise<number>}
 */
export async function runInCheckout(name, module, args, failureStatus) {
  const source = SOURCES.get(name) ?? FROM_BUILD;
  const { needs, remedy, install } = source === FROM_RELEASE && asksForHelp(args) ? FROM_SOURCES : source;
  const missing = needs.find((file) => !fs.existsSync(checkoutPath(file)));
  if (missing !== undefined) {
    console.error(`error: the clone in ${checkoutPath()} has no ${missing} yet; run \`${remedy}\` in it first`);
    return EXIT.usage;
  }
  const { main } = await import(pathToFileURL(path.join(await install(), module)).href);
  return main(`conclave ${name}`, [...(DEFAULT_OPTIONS.get(name) ?? []), ...args], failureStatus);
}

/** Returns a temporary `node_modules` folder. It is inside the checkout, so that Node finds the dependencies there. */
function createTempNodeModules() {
  return path.join(createTempFolder(checkoutPath("target")), "node_modules");
}
