// What a workerd needs to run a Worker under `probe.js`.

import fs from "node:fs";

/** The entrypoint that answers on the probe's socket. */
export const ENTRYPOINT = "LimitsProbe";

export const V8_FLAGS = ["--expose-gc", "--expose-statistics"];

/**
 * The modules to add to a Worker. The first is its new entry point.
 * @param {string} main The name of the old one. @param {string[]} classes The classes of its objects.
 */
export function probedModules(main, classes) {
  // The probe comes first, so that the Worker's own modules find its globals.
  const entry = `import { watchEntrypoints, watchedObject } from "./limits_probe.js";
    import * as worker from "./${main}";
    export { ${ENTRYPOINT} } from "./limits_probe.js";
    export * from "./${main}";
    export default worker.default;
    watchEntrypoints(worker);
    ${classes.map((name) => `export const ${name} = watchedObject("${name}", worker.${name});`).join("\n")}`;
  return [
    { name: "limits_entry.js", esModule: entry },
    { name: "limits_probe.js", esModule: fs.readFileSync(new URL("probe.js", import.meta.url), "utf8") },
  ];
}
