// The modules and V8 flags that workerd needs to run a Worker instrumented with `probe.js`.

import fs from "node:fs";

/** The name of the entrypoint that serves requests on the probe's socket. */
export const ENTRYPOINT = "LimitsProbe";

export const V8_FLAGS = ["--expose-gc", "--expose-statistics"];

/**
 * Returns the modules that add the probe to a Worker. The first module becomes the Worker's new entry point.
 * @param {string} main The name of the Worker's original entry module.
 * @param {string[]} classes The names of the Worker's Durable Object classes.
 */
export function probedModules(main, classes) {
  // Import the probe first, so that its globals are installed before the Worker's own modules load.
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
