// Builds the site: `node www/build/main.mjs [--out FOLDER] [PART…]`. By default, it builds every part into target/site.
// `cargo xtask build site` runs this script after building the client and type-checking.

import fs from "node:fs";
import path from "node:path";
import { parseArgs } from "node:util";
import { buildClient } from "./client.mjs";
import { buildDemo } from "./demo.mjs";
import { buildDocs } from "./docs.mjs";
import { checkoutPath } from "./files.mjs";
import { buildHome } from "./home.mjs";
import { buildNotices } from "./notices.mjs";
import { buildReference } from "./reference.mjs";
import { buildVerify } from "./verify.mjs";

const { values, positionals } = parseArgs({ allowPositionals: true, options: { out: { type: "string" } } });
const site = path.resolve(values.out ?? checkoutPath("target/site"));

/** @type {Record<string, () => Promise<void> | void>} */
const PARTS = {
  home: () => buildHome(site),
  docs: () => buildDocs(site),
  reference: () => buildReference(site),
  client: () => buildClient(site),
  demo: () => buildDemo(site),
  verify: () => buildVerify(site),
  notices: () => buildNotices(site),
};

for (const file of ["_headers", "favicon.svg"]) fs.cpSync(checkoutPath(`www/${file}`), path.join(site, file));
for (const name of positionals.length > 0 ? positionals : Object.keys(PARTS)) {
  if (!Object.hasOwn(PARTS, name))
    throw new Error(`the site has no part "${name}"; choose from ${Object.keys(PARTS).join(", ")}`);
  await PARTS[name]();
}
