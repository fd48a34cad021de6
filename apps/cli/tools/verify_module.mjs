// Turns the site's page `/verify/` into the module that `conclave/worker` serves.

import assert from "node:assert/strict";
import fs from "node:fs";

/** The page's policy has the hashes of its script and its style, so those must stay as they are. */
const HASHED = /(<script[^]*?<\/script>|<style[^]*?<\/style>)/;

/** An app's domain has none of our other pages, so the menu and the links to them go. */
export function writeVerifyPage(/** @type {string} */ page, /** @type {string} */ module) {
  const parts = fs.readFileSync(page, "utf8").split(HASHED);
  const html = parts.map((part) => (HASHED.test(part) ? part : withoutSite(part))).join("");
  assert.doesNotMatch(html, /href="\//, `${page} has a link that would lead into the app`);
  fs.writeFileSync(module, `export default ${JSON.stringify(html)};\n`);
}

function withoutSite(/** @type {string} */ html) {
  return html
    .replace(/<(header|footer) class="site-\1">[^]*?<\/\1>/g, "")
    .replace(/<a href="\/verify\/"/g, '<a href=""')
    .replace(/<a href="\/[^>]*>[^]*?<\/a>/g, "");
}
