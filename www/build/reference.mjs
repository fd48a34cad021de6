// Copies TypeDoc's pages to /reference/, and applies the site's header and colours to them.

import fs from "node:fs";
import path from "node:path";
import { exists, checkoutPath } from "./files.mjs";
import { applyLayout, ICON } from "./layout.mjs";
import { bundle } from "./page.mjs";

const BUILT = "target/reference";

/**
 * Adds the API reference to the site. Does nothing unless `cargo xtask build reference` has been run.
 * @param {string} site
 */
export async function buildReference(site) {
  if (!exists(BUILT)) return;
  const folder = path.join(site, "reference");
  fs.cpSync(checkoutPath(BUILT), folder, { recursive: true });
  for (const name of fs
    .readdirSync(folder, { recursive: true, encoding: "utf8" })
    .filter((file) => file.endsWith(".html"))) {
    const file = path.join(folder, name);
    const html = fs
      .readFileSync(file, "utf8")
      .replace("</head>", `${ICON}<link rel="stylesheet" href="/reference/style.css">$&`)
      .replace("<body>", "$&<!-- header -->")
      .replace('class="col-content"', '$& id="page:content" role="main" tabindex="-1"')
      .replaceAll("<pre>", '<pre tabindex="0">');
    // Point the skip link at `page:content`, because TypeDoc already uses the id `content` for properties with that
    // name.
    fs.writeFileSync(file, applyLayout(html, "/reference/").replace('href="#content"', 'href="#page:content"'));
  }
  await bundle(site, "reference", ["style.css"]);
}
