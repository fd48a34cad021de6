// Reads files of the checkout and writes files of the site.

import fs from "node:fs";
import path from "node:path";

/**
 * The absolute path of a file, given its path from the root of the checkout.
 * @param {string} file
 */
export const checkoutPath = (file) => path.resolve(import.meta.dirname, "../..", file);

/** @param {string} file */
export const exists = (file) => fs.existsSync(checkoutPath(file));

/** @param {string} file */
export const read = (file) => fs.readFileSync(checkoutPath(file), "utf8");

/**
 * Writes the file that the site in the folder `site` serves at `address`.
 * @param {string} site @param {string} address @param {string | Buffer} content
 */
export function write(site, address, content) {
  const file = path.join(site, address.endsWith("/") ? `${address}index.html` : address);
  fs.mkdirSync(path.dirname(file), { recursive: true });
  fs.writeFileSync(file, content);
}
