// Serves the benchmark's pages as a real app would: bundled with the client, from a separate origin, and as cacheable
// files. Each build is served from a folder named after it. The builds share one origin, so that each can open a store
// written by another.

import fs from "node:fs";
import path from "node:path";
import { CACHEABLE, entryPointResolver, HEAD, MODULE, PAGES, writePages } from "../../support/counting/site.mjs";
import { root, serve } from "../../support/project.mjs";
import { CURRENT } from "../support/builds.mjs";
import { isProfiled } from "./cpu_profile.mjs";

const DIST = path.join(CURRENT.client, "dist");
const pages = { chat: PAGES.chat, views: path.join(import.meta.dirname, "page.mjs") };

/**
 * Resolves an entry point to its TypeScript source, or to the wasm module as it was before `wasm-opt`. Profiling uses
 * these files because a release build has no function names.
 */
function unminifiedEntryPoint(name) {
  if (name.endsWith(MODULE)) return path.join(root, "target/client-module/plain.wasm");
  return path.join(root, "web-client/ts", `${name === "." ? "index" : name}.ts`);
}

/** The options for `writePages` that bundle the TypeScript sources. */
const UNMINIFIED = {
  fileOf: unminifiedEntryPoint,
  bundler: {
    // The package's `sideEffects` field does not list the source files.
    ignoreAnnotations: true,
    plugins: [
      {
        // The sources import the wasm glue code, which exists only in the build output.
        name: "glue",
        setup: ({ onResolve }) =>
          onResolve({ filter: /\/conclave_web_client\.js$/ }, () => ({
            path: path.join(DIST, "conclave_web_client.js"),
          })),
      },
    ],
  },
};

/** Builds the site into `folder` and serves it. `isCounted` is passed to `writePages`. */
export async function serveSite(folder, { builds = [CURRENT], isCounted = false } = {}) {
  for (const build of builds) {
    const client = isProfiled && build === CURRENT ? UNMINIFIED : { fileOf: entryPointResolver(build.client) };
    await writePages(path.join(folder, build.name), { pages, isCounted, ...client });
  }
  // `writeLongHistory` needs an empty page and the unbundled client.
  fs.writeFileSync(path.join(folder, "empty.html"), HEAD);
  fs.cpSync(DIST, path.join(folder, "client"), { recursive: true });
  return serve(folder, CACHEABLE);
}
