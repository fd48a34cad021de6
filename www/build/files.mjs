// Helpers for reading repository files and writing the site's output files.

import fs from "node:fs";
import path from "node:path";

/**
 * Returns the absolute path of `file`, which is relative to the repository root.
 * @param {string} file
 */
export const checkoutPath = (file) => path.resolve(import.meta.dirname, "../..", file);

/** @param {string} file */
export const exists = (file) => fs.existsSync(checkoutPath(file));

/** @param {string} file */
export const read = (file) => fs.readFileSync(checkoutPath(file), "utf8");

/**
 * Writes `content` into the output folder `site`, so that it is served at the URL path `address`.
 * @param {string} site @param {string} address @param {string | Buffer} content
 */
export function write(site, address, content) {
  const file = path.join(site, address.endsWith("/") ? `${address}index.html` : address);
  fs.mkdirSync(path.dirname(file), { recursive: true });
  fs.writeFileSync(file, content);
}
