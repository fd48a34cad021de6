// Builds a page from a folder under www that contains index.html, main.ts and style.css.

import path from "node:path";
import { build } from "esbuild";
import { PUBLISHED, REACT_ALIASES } from "./client.mjs";
import { checkoutPath, read, write } from "./files.mjs";
import { applyLayout } from "./layout.mjs";

/**
 * Bundles `entries` from `www/<folder>` into `/<folder>/`. The client is not bundled, because pages load it from
 * `/client/`.
 * @param {string} site @param {string} folder
 */
export function bundle(site, folder, entries = ["main.ts", "style.css"]) {
  return build({
    entryPoints: entries.map((entry) => checkoutPath(`www/${folder}/${entry}`)),
    outdir: path.join(site, folder),
    bundle: true,
    minify: true,
    sourcemap: true,
    format: "esm",
    target: "es2022",
    alias: {
      ...Object.fromEntries(PUBLISHED.map(([name, file]) => [name, `/client/${path.basename(file)}`])),
      ...REACT_ALIASES,
    },
    external: ["/client/*"],
  });
}

/**
 * Builds the page in `www/<folder>`. `parts` supplies the HTML for additional placeholders; see `applyLayout`.
 * @param {string} site @param {string} folder
 */
export async function buildPage(site, folder, address = `/${folder}/`, parts = {}) {
  write(site, address, applyLayout(read(`www/${folder}/index.html`), address, parts));
  await bundle(site, folder);
}
