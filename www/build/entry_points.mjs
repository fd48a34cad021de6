// The built packages lie outside every `node_modules`, so a bundler must be told where their entry points are.

import { inCheckout, read } from "./files.mjs";

/**
 * Returns each script that a built package exports: the name that an app imports, and the file.
 * @param {"client" | "approvals"} library
 * @returns {[name: string, file: string][]}
 */
export function entryPointsOf(library) {
  const folder = `target/${library}-package`;
  /** @type {{ name: string, exports: Record<string, string | { default: string }> }} */
  const { name, exports } = JSON.parse(read(`${folder}/package.json`));
  return Object.entries(exports).flatMap(([entry, target]) =>
    typeof target === "string" ? [] : [[name + entry.slice(1), inCheckout(`${folder}/${target.default}`)]],
  );
}
