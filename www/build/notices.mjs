// Writes the licence notices for the code that the site serves to browsers. Run this after the other parts of the site
// have been built.

import fs from "node:fs";
import path from "node:path";
import { checkoutPath, read, write } from "./files.mjs";

/** The packages that ship in the API reference. TypeDoc copies its own script there, and that script bundles lunr. */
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
 * Returns the folders of the npm packages that esbuild bundled into the site, according to its source maps.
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
 * Returns the name, version and licence text of the package in `folder`. Throws if the package has no licence file.
 * @param {string} folder
 */
function licenceSection(folder) {
  const readPackageFile = (/** @type {string} */ name) => fs.readFileSync(path.join(folder, name), "utf8");
  const { name, version } = JSON.parse(readPackageFile("package.json"));
  const files = fs.readdirSync(folder).filter((file) => /^(licen[cs]e|notice)/i.test(file));
  if (files.length === 0) throw new Error(`the site contains ${name}, which has no licence file`);
  return `==> ${name} ${version}\n\n${files.map(readPackageFile).join("\n").trimEnd()}\n`;
}
