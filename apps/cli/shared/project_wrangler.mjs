// Locates wrangler, Cloudflare's CLI, in the user's project, so that the project controls which version is used.

import { createRequire } from "node:module";
import path from "node:path";
import { Failure } from "./failure.mjs";
import { readJson } from "./files.mjs";

/**
 * Returns the path of wrangler's script and a function that loads its library. Throws if wrangler is not installed in
 * the project in `folder`, or if it needs a newer version of Node.
 * @returns {{ script: string, load: () => typeof import("wrangler") }}
 */
export function findWrangler(folder = ".") {
  const require = createRequire(path.resolve(folder, "package.json"));
  let file;
  try {
    file = require.resolve("wrangler/package.json");
  } catch {
    // Expected: the package is not installed.
    throw new Failure("wrangler is not installed in this project; run `npm install --save-dev wrangler`");
  }
  const { bin, engines } = readJson(file);
  const oldest = engines.node.replace(">=", "");
  if (process.versions.node.localeCompare(oldest, "en", { numeric: true }) < 0) {
    throw new Failure(
      `wrangler needs Node ${oldest} or later, but you are running ${process.versions.node}; install a newer version from https://nodejs.org`,
    );
  }
  return { script: path.join(path.dirname(file), bin.wrangler), load: () => require("wrangler") };
}
