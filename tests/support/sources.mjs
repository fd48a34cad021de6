// Lets Node run the TypeScript sources of the client, so that the tests of its rules wait for no build. Node strips the
// types itself. But the sources import each other by the names of their built files, and this maps those names back.
//
//   node_modules/.bin/node --import ./tests/support/sources.mjs web-client/ts/rules/push_subscription.test.mjs

import { existsSync } from "node:fs";
import { enableCompileCache, registerHooks } from "node:module";

/** Only a build generates the wasm module's glue. A test that starts the module belongs in `tests/clients`. */
const GLUE = "/conclave_web_client.js";
const EMPTY_MODULE = "data:text/javascript,";

/**
 * Returns what an import in the TypeScript file `parent` stands for.
 * @param {string} specifier @param {string} parent
 */
function resolveSource(specifier, parent) {
  if (specifier.endsWith(GLUE)) return EMPTY_MODULE;
  if (!specifier.startsWith(".")) return specifier;
  const source = new URL(specifier.replace(/\.js$/, ".ts"), parent);
  return existsSync(source) ? source.href : specifier;
}

// Each test file is a process. With this cache, only the first strips a file's types.
enableCompileCache();

registerHooks({
  resolve(specifier, context, next) {
    const { parentURL } = context;
    return next(parentURL?.endsWith(".ts") ? resolveSource(specifier, parentURL) : specifier, context);
  },
});
