// Lets Node run the client's TypeScript sources directly, so that the tests in `rules` do not need a build. Node strips
// the types itself, but the sources import each other by their compiled `.js` names, so this hook maps those imports
// back to the `.ts` files.
//
//     node_modules/.bin/node --import ./tests/support/sources.mjs web-client/ts/rules/push_subscription.test.mjs

import { existsSync } from "node:fs";
import { enableCompileCache, registerHooks } from "node:module";

/**
 * The wasm module's JavaScript glue. It exists only after a build, so an empty module is used in its place. Tests that
 * start the wasm module belong in `tests/clients`.
 */
const GLUE = "/conclave_web_client.js";
const EMPTY_MODULE = "data:text/javascript,";

/**
 * Resolves an import in the TypeScript file `parent` to the corresponding `.ts` source, if there is one.
 * @param {string} specifier @param {string} parent
 */
function resolveSource(specifier, parent) {
  if (specifier.endsWith(GLUE)) return EMPTY_MODULE;
  if (!specifier.startsWith(".")) return specifier;
  const source = new URL(specifier.replace(/\.js$/, ".ts"), parent);
  return existsSync(source) ? source.href : specifier;
}

// Each test file runs in its own process. The cache saves later processes from stripping the same types again.
enableCompileCache();

registerHooks({
  resolve(specifier, context, next) {
    const { parentURL } = context;
    return next(parentURL?.endsWith(".ts") ? resolveSource(specifier, parentURL) : specifier, context);
  },
});
