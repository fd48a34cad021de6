// Finds wrangler, Cloudflare's tool. The user's project chooses its version.

import { createRequire } from "node:module";
import path from "node:path";
import { Failure } from "./failure.mjs";
import { readJson } from "./files.mjs";

/**
 * Returns wrangler's command, and a function that loads its library. Fails if the project in `folder` has no wrangler, or if this
 * Node is too old for it.
 * @returns {{ script: string, load: () => typeof import("wrangler") }}
 */
export function findWrangler(folder = ".") {
  const require = createRequire(path.resolve(folder, "package.json"));
  let file;
  try {
    file = require.resolve("wrangler/package.json");
  } catch {
    // Expected: the package is not installed.
    throw new Failure("this project does not have Cloudflare's tool; run `npm install --save-dev wrangler`");
  }
  const { bin, engines } = readJson(file);
  const oldest = engines.node.replace(">=", "");
  if (process.versions.node.localeCompare(oldest, "en", { numeric: true }) < 0) {
    throw new Failure(
      `Cloudflare's tool needs Node ${oldest} or later, and this is ${process.versions.node}; get one from https://nodejs.org`,
    );
  }
  return { script: path.join(path.dirname(file), bin.wrangler), load: () => require("wrangler") };
}
