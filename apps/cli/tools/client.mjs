// Vendors the client into the CLI package, which imports it as `#client/…`. The CLI cannot declare the client as a
// dependency, because Bun queries the npm registry even for a bundled dependency.

import path from "node:path";
import { copy } from "../shared/files.mjs";

/** Copies the built client into the CLI package being assembled in `folder`. */
export function addClient(/** @type {string} */ folder) {
  const add = (/** @type {string} */ source, /** @type {string} */ name) =>
    copy(new URL(`../../../${source}`, import.meta.url), path.join(folder, name));
  add("target/client-package", "dist/client");
  add("web-client/ts/rules/util/foreign_error.js", "shared/foreign_error.mjs");
  add("web-client/ts/backend/transport/cleartext.js", "shared/cleartext.mjs");
}
