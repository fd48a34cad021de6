// Assembles the `conclave` package from its sources and the checkout's build outputs.

import fs from "node:fs";
import path from "node:path";
import { copy, writeJson } from "../shared/files.mjs";
import { NOTICES } from "../shared/package_contents.mjs";
import { copyWorker } from "../shared/runtime_config.mjs";
import { checkoutPath } from "./checkout_path.mjs";
import { writeVerifyPage } from "./verify_page_module.mjs";
import { readWranglerFile } from "./wrangler_file.mjs";

/** The files and folders in `apps/cli` that are left out of the package. */
const NOT_SHIPPED = ["tools", "tsconfig.json", "node_modules"];

/** Writes the package into `folder`. The Worker, the client and the site must have been built. */
export function assemblePackage(/** @type {string} */ folder) {
  for (const name of fs.readdirSync(checkoutPath("apps/cli")))
    if (!NOT_SHIPPED.includes(name)) copy(checkoutPath("apps/cli", name), path.join(folder, name));
  vendorClient(folder);
  copy(checkoutPath("target/site"), path.join(folder, "dist/site"));
  copy(checkoutPath("apps/gateway/systemd"), path.join(folder, "dist/systemd"));
  // The site's third-party notices already include the client's.
  const notices = ["edge", "target/site"].map((part) => fs.readFileSync(checkoutPath(part, NOTICES), "utf8"));
  fs.writeFileSync(path.join(folder, NOTICES), notices.join("\n"));

  const { build, main, ...worker } = readWranglerFile(checkoutPath("wrangler.toml"));
  const [entry] = copyWorker(main, path.join(folder, "dist/runtime"));
  writeJson(path.join(folder, "dist/wrangler.json"), { ...worker, main: `runtime/${entry}` });

  writeVerifyPage(checkoutPath("target/site/verify/index.html"), path.join(folder, "dist/verify_page.js"));
}

/**
 * Vendors the built client into the package in `folder`, which imports it as `#client/…`. The package cannot declare
 * the client as a dependency, because Bun queries the npm registry even for a bundled dependency.
 */
export function vendorClient(/** @type {string} */ folder) {
  const add = (/** @type {string} */ source, /** @type {string} */ name) =>
    copy(checkoutPath(source), path.join(folder, name));
  add("target/client-package", "dist/client");
  add("web-client/ts/rules/util/foreign_error.js", "shared/foreign_error.mjs");
  add("web-client/ts/hosts/text_decoding.js", "shared/text_decoding.mjs");
  add("web-client/ts/backend/transport/cleartext.js", "shared/cleartext.mjs");
}
