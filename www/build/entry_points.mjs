// The built package lies outside every `node_modules`, so a bundler must be told where its entry points are.

import { checkoutPath, read } from "./files.mjs";

const PACKAGE = "target/client-package";

/** @type {{ name: string, exports: Record<string, string | { default: string }> }} */
const { name, exports } = JSON.parse(read(`${PACKAGE}/package.json`));

/**
 * Each script that the client exports: the name that an app imports, and the file.
 * @type {[name: string, file: string][]}
 */
export const ENTRY_POINTS = Object.entries(exports).flatMap(([entry, target]) =>
  typeof target === "string" ? [] : [[name + entry.slice(1), checkoutPath(`${PACKAGE}/${target.default}`)]],
);
