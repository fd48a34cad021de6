// Writes the licence notices of the code that the site sends to browsers. Build the other parts first.

import fs from "node:fs";
import path from "node:path";
import { checkoutPath, read, write } from "./files.mjs";

/** TypeDoc copies its own script into the reference, and that script contains lunr. */
const IN_REFERENCE = ["www/reference/node_modules/typedoc", "node_modules/lunr"];

/** @param {string} site */
export function buildNotices(site) {
  const packages = new Set([...bundledPackages(site), ...IN_REFERENCE.map(checkoutPath)]);
  const sections = [
    "Conclave's site contains the software below. Each licence follows the names that it covers.\n",
    ...[...packages].map(licenceSection).sort(),
    read("web-client/THIRD_PARTY_NOTICES.txt"),
  ];
  write(site, "/THIRD_PARTY_NOTICES.txt", sections.join("\n"));
}

/**
 * Returns the folders of the npm packages that esbuild has bundled, as its source maps name them.
 * @param {string} site
 */
function bundledPackages(site) {
  return fs.globSync("**/*.map", { cwd: site }).flatMap((name) => {
    const file = path.join(site, name);
    /** @type {{ sources: string[] }} */
    const { sources } = JSON.parse(fs.readFileSync(file, "utf8"));
    const folders = sources.flatMap((source) => source.match(/^.*node_modules\/(?:@[^/]+\/)?[^/]+/) ?? []);
    return folders.map((folder) => path.resolve(path.dirname(file), folder));
  });
}

/**
 * Throws if the package has no licence file.
 * @param {string} folder
 */
function licenceSection(folder) {
  const readPackageFile = (/** @type {string} */ name) => fs.readFileSync(path.join(folder, name), "utf8");
  const { name, version } = JSON.parse(readPackageFile("package.json"));
  const files = fs.readdirSync(folder).filter((file) => /^(licen[cs]e|notice)/i.test(file));
  if (files.length === 0) throw new Error(`the site contains ${name}, which has no licence file`);
  return `==> ${name} ${version}\n\n${files.map(readPackageFile).join("\n").trimEnd()}\n`;
}
