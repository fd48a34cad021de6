// Lists the client's entry points for use as bundler aliases. The built package is not inside any `node_modules`
// folder, so a bundler cannot resolve it by name.

import { checkoutPath, read } from "./files.mjs";

const PACKAGE = "target/client-package";

/** @type {{ name: string, exports: Record<string, string | { default: string }> }} */
const { name, exports } = JSON.parse(read(`${PACKAGE}/package.json`));

/**
 * The client's entry points, as pairs of an import specifier and the file that it resolves to.
 * @type {[name: string, file: string][]}
 */
export const ENTRY_POINTS = Object.entries(exports).flatMap(([entry, target]) =>
  typeof target === "string" ? [] : [[name + entry.slice(1), checkoutPath(`${PACKAGE}/${target.default}`)]],
);
