// Builds the client of a simulated next release, which migrates the stores written by the current one.
// `cargo xtask build store-suite` builds its wasm module, which includes the migration in `NEXT_LAYOUTS`. Everything
// else is copied from the package, so the shipped code needs no test-only switch.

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

/** The source of a test migration. It throws on any value that is not a string, so migrating a value twice fails. */
const VALUE_MIGRATION = `{ prefix: "drafts/", writesFor: (key, text) => [[key, { words: text.split(" ") }]] }`;

/**
 * Makes `/client/index.js` load the simulated next release. The page must not have imported the client yet.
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
 * Writes the package of the simulated next release to `folder`. This package also migrates the key-value data.
 * @param {string} folder
 */
export function writeNextRelease(folder) {
  fs.cpSync(path.join(TARGET, "client-package"), folder, { recursive: true });
  /** @param {string} name */
  const inDist = (name) => path.join(folder, "dist", name);
  // A release build is minified, so the appended code imports the migration list by its exported name.
  fs.appendFileSync(
    inDist("rules/key_value_migrations.js"),
    `\nimport { VALUE_MIGRATIONS as released } from "./key_value_migrations.js";
    released.push(${VALUE_MIGRATION});`,
  );
  fs.copyFileSync(REPLACED[MODULE], inDist(MODULE));
  fs.copyFileSync(REPLACED[GLUE], inDist("suite.js"));
  // Unlike the real package's glue code, this version shares one wasm instance between all open endpoints.
  fs.writeFileSync(
    inDist(GLUE),
    `import * as suite from "./suite.js";
    export * from "./suite.js";
    const start = (options) => suite.default(options).then(() => suite.actAsNextRelease());
    export default start;
    export const createGlue = () => ({ ...suite, default: start });`,
  );
}
