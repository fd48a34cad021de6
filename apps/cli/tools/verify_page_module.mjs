// Turns the site's `/verify/` page into the module that `conclave/worker` serves.

import assert from "node:assert/strict";
import fs from "node:fs";

/**
 * Matches inline scripts and styles, which must stay unchanged because the page's Content Security Policy lists their
 * hashes.
 */
const HASHED = /(<script[^]*?<\/script>|<style[^]*?<\/style>)/;

/**
 * Writes the HTML file `page` as a module that exports it as a string. Removes the site's navigation and links to its
 * other pages, which do not exist on an app's domain.
 */
export function writeVerifyPage(/** @type {string} */ page, /** @type {string} */ module) {
  const parts = fs.readFileSync(page, "utf8").split(HASHED);
  const html = parts.map((part) => (HASHED.test(part) ? part : stripSiteNavigation(part))).join("");
  assert.doesNotMatch(html, /href="\//, `${page} has a link that would lead into the app`);
  fs.writeFileSync(module, `export default ${JSON.stringify(html)};\n`);
}

function stripSiteNavigation(/** @type {string} */ html) {
  return html
    .replace(/<(header|footer) class="site-\1">[^]*?<\/\1>/g, "")
    .replace(/<a href="\/verify\/"/g, '<a href=""')
    .replace(/<a href="\/[^>]*>[^]*?<\/a>/g, "");
}
