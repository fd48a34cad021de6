// The command needs the client and the approvals, but cannot depend on them: Bun would ask the registry even for a bundled
// dependency. So it carries a copy, which it imports as `#client/…` and `#approvals/…`.

import path from "node:path";
import { copy } from "../shared/files.mjs";

/** Adds the built libraries to a copy of the command in `folder`. */
export function addLibraries(/** @type {string} */ folder) {
  const add = (/** @type {string} */ source, /** @type {string} */ name) =>
    copy(new URL(`../../../${source}`, import.meta.url), path.join(folder, name));
  add("target/client-package", "dist/client");
  // A package can import itself by its name. Inside the client's folder, `@conclave/client` therefore is that same copy.
  add("target/approvals-package/dist", "dist/client/dist/approvals");
  add("web-client/ts/rules/util/foreign_error.js", "shared/foreign_error.mjs");
  add("web-client/ts/endpoint/transport/cleartext.js", "shared/cleartext.mjs");
}
