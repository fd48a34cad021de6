// Serves the benchmark's pages as a real app would: bundled with the client, from a separate origin, and as cacheable
// files. Each build is served from a folder named after it. The builds share one origin, so that each can open a store
// written by another.

import fs from "node:fs";
import path from "node:path";
import { build as bundle } from "esbuild";
import { root, serve } from "../../support/project.mjs";
import { CURRENT } from "../support/builds.mjs";
import { countCalls } from "./call_counts.mjs";
import { isProfiled } from "./cpu_profile.mjs";

const DIST = path.join(CURRENT.client, "dist");
const MODULE = "conclave_web_client_bg.wasm";
const PAGES = { views: "page.mjs", chat: "chat_page.jsx" };
const HEAD = '<!doctype html><meta charset="utf-8"><link rel="icon" href="data:,">';

/**
 * Returns a function that resolves a public entry point, such as `./app`, to its file. The package's other files differ
 * between builds.
 */
function entryPointResolver({ client }) {
  const { exports } = JSON.parse(fs.readFileSync(path.join(client, "package.json"), "utf8"));
  return (name) => {
    if (!(name in exports)) throw new Error(`the package in ${client} has no entry point ${name}`);
    return path.join(client, exports[name].default ?? exports[name]);
  };
}

/**
 * Resolves an entry point to its TypeScript source, or to the wasm module as it was before `wasm-opt`. Profiling uses
 * these files because a release build has no function names.
 */
function unminifiedEntryPoint(name) {
  if (name.endsWith(MODULE)) return path.join(root, "target/client-module/plain.wasm");
  return path.join(root, "web-client/ts", `${name === "." ? "index" : name}.ts`);
}

/**
 * Returns a bundler plugin that resolves a page's imports of the client package. The TypeScript sources also import the
 * wasm glue code, which exists only in the build output.
 */
const clientResolverPlugin = (fileOf) => ({
  name: "client",
  setup({ onResolve }) {
    onResolve({ filter: /^@conclave\/client/ }, (found) => ({
      path: fileOf(found.path.replace("@conclave/client", ".")),
    }));
    if (fileOf === unminifiedEntryPoint)
      onResolve({ filter: /\/conclave_web_client\.js$/ }, () => ({ path: path.join(DIST, "conclave_web_client.js") }));
  },
});

async function writePages(folder, build, isCounted) {
  const fileOf = isProfiled && build === CURRENT ? unminifiedEntryPoint : entryPointResolver(build);
  await bundle({
    absWorkingDir: import.meta.dirname,
    entryPoints: { ...PAGES, conclave_worker: fileOf("./worker") },
    bundle: true,
    format: "esm",
    target: "esnext",
    jsx: "automatic",
    define: { "process.env.NODE_ENV": '"production"' },
    // Bundle every build with this checkout's React, wherever the build's package is located.
    alias: { react: "react" },
    // Profiling bundles the source files, which the package's `sideEffects` field does not list.
    ignoreAnnotations: isProfiled,
    banner: { js: isCounted ? `(${String(countCalls)})();` : "" },
    outdir: folder,
    plugins: [clientResolverPlugin(fileOf)],
  });
  fs.copyFileSync(fileOf(`./${MODULE}`), path.join(folder, MODULE));
  for (const page of Object.keys(PAGES))
    fs.writeFileSync(path.join(folder, `${page}.html`), `${HEAD}<script type="module" src="${page}.js"></script>`);
}

/** Builds the site into `folder` and serves it. With `isCounted`, pages and workers count their browser API calls. */
export async function serveSite(folder, { builds = [CURRENT], isCounted = false } = {}) {
  for (const build of builds) await writePages(path.join(folder, build.name), build, isCounted);
  // `writeLongHistory` needs an empty page and the unbundled client.
  fs.writeFileSync(path.join(folder, "empty.html"), HEAD);
  fs.cpSync(DIST, path.join(folder, "client"), { recursive: true });
  return serve(folder, { "cache-control": "max-age=86400" });
}
