// The client of an invented next release, which migrates the stores of this one. `cargo xtask build store-suite` builds
// its wasm module, with the migration in `NEXT_LAYOUTS`. Everything else is a copy of the package, so no shipped code
// has a switch for tests.

/** @import { Page } from "playwright-core" */
import fs from "node:fs";
import path from "node:path";

const TARGET = path.resolve(import.meta.dirname, "../../target");
const GLUE = "conclave_web_client.js";
const MODULE = "conclave_web_client_bg.wasm";
/** The package's files that the next release replaces. */
const REPLACED = {
  [GLUE]: path.join(TARGET, "store-suite/index.js"),
  [MODULE]: path.join(TARGET, "store-suite/index_bg.wasm"),
};

/** It fails for a value that is no text, so also for one that it has migrated before. */
const VALUE_MIGRATION = `{ prefix: "drafts/", writesFor: (key, text) => [[key, { words: text.split(" ") }]] }`;

/**
 * Makes `/client/index.js` the next release in a page that has not imported it yet.
 * @param {Page} page
 */
export async function loadNextRelease(page) {
  for (const [name, file] of Object.entries(REPLACED)) {
    await page.route(`**/client/${name}`, (route) => route.fulfill({ path: file }));
  }
  await page.evaluate(
    async ([glue, module]) => {
      const core = await import(`/client/${glue}`);
      await core.default({ module_or_path: `/client/${module}` });
      core.actAsNextRelease();
    },
    [GLUE, MODULE],
  );
}

/**
 * Writes the next release's package to `folder`. It also migrates the values.
 * @param {string} folder
 */
export function writeNextRelease(folder) {
  fs.cpSync(path.join(TARGET, "client-package"), folder, { recursive: true });
  /** @param {string} name */
  const inDist = (name) => path.join(folder, "dist", name);
  // A release build is minified, so the module reaches its list by the exported name.
  fs.appendFileSync(
    inDist("rules/key_value_migrations.js"),
    `\nimport { VALUE_MIGRATIONS as released } from "./key_value_migrations.js";
    released.push(${VALUE_MIGRATION});`,
  );
  fs.copyFileSync(REPLACED[MODULE], inDist(MODULE));
  fs.copyFileSync(REPLACED[GLUE], inDist("suite.js"));
  // Unlike the package, it has one instance for all openings.
  fs.writeFileSync(
    inDist(GLUE),
    `import * as suite from "./suite.js";
    export * from "./suite.js";
    const start = (options) => suite.default(options).then(() => suite.actAsNextRelease());
    export default start;
    export const createGlue = () => ({ ...suite, default: start });`,
  );
}
