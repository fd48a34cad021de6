// The command needs the client, but cannot depend on it: Bun would ask the registry even for a bundled
// dependency. So it carries a copy, which it imports as `#client/…`.

import path from "node:path";
import { copy } from "../shared/files.mjs";

/** Adds the built client to a copy of the command in `folder`. */
export function addClient(/** @type {string} */ folder) {
  const add = (/** @type {string} */ source, /** @type {string} */ name) =>
    copy(new URL(`../../../${source}`, import.meta.url), path.join(folder, name));
  add("target/client-package", "dist/client");
  add("web-client/ts/rules/util/foreign_error.js", "shared/foreign_error.mjs");
  add("web-client/ts/backend/transport/cleartext.js", "shared/cleartext.mjs");
}
