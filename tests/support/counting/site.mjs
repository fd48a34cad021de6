// Bundles the pages whose work is counted or timed, as a real app would: with the client, its worker and React's
// production build.

/** @import { BuildOptions, Plugin } from "esbuild" */
import fs from "node:fs";
import path from "node:path";
import { build as bundle } from "esbuild";
import { root } from "../project.mjs";
import { countCalls } from "./call_counts.mjs";
import { disableTimeouts } from "./clocks.mjs";

export const MODULE = "conclave_web_client_bg.wasm";
export const HEAD = '<!doctype html><meta charset="utf-8"><link rel="icon" href="data:,">';
/** The response headers of a site whose files can be cached. */
export const CACHEABLE = { "cache-control": "max-age=86400" };

/** The script of each page, by the page's name. */
export const PAGES = {
  chat: path.join(import.meta.dirname, "chat_page.jsx"),
  agents: path.join(import.meta.dirname, "agents_page.mjs"),
};

/**
 * Returns a function that resolves a public entry point, such as `./app`, to its file in the package at `client`. The
 * package's other files differ between builds.
 * @returns {(name: string) => string}
 */
export function entryPointResolver(client = path.join(root, "target/client-package")) {
  const { exports } = JSON.parse(fs.readFileSync(path.join(client, "package.json"), "utf8"));
  return (name) => {
    if (!(name in exports)) throw new Error(`the package in ${client} has no entry point ${name}`);
    return path.join(client, exports[name].default ?? exports[name]);
  };
}

/**
 * Writes `NAME.html` into `folder` for each of `pages`. `fileOf` resolves the client's entry points, and `bundler` has
 * further options for esbuild. With `isCounted`, pages and workers record their browser API calls and have no timeouts.
 * @param {string} folder
 * @param {{
 *   pages?: Record<string, string>, fileOf?: (name: string) => string, isCounted?: boolean, bundler?: BuildOptions
 * }} options
 */
export async function writePages(folder, { pages = PAGES, fileOf = entryPointResolver(), isCounted, bundler }) {
  /** @type {Plugin} */
  const resolveClient = {
    name: "client",
    setup({ onResolve }) {
      onResolve({ filter: /^@conclave\/client/ }, (found) => ({
        path: fileOf(found.path.replace("@conclave/client", ".")),
      }));
    },
  };
  await bundle({
    absWorkingDir: import.meta.dirname,
    entryPoints: { ...pages, conclave_worker: fileOf("./worker") },
    bundle: true,
    format: "esm",
    target: "esnext",
    jsx: "automatic",
    define: { "process.env.NODE_ENV": '"production"' },
    // Bundle every build with this checkout's React, wherever the build's package is located.
    alias: { react: "react" },
    banner: { js: isCounted ? `(${String(countCalls)})();(${String(disableTimeouts)})();` : "" },
    outdir: folder,
    ...bundler,
    plugins: [resolveClient, ...(bundler?.plugins ?? [])],
  });
  fs.copyFileSync(fileOf(`./${MODULE}`), path.join(folder, MODULE));
  for (const page of Object.keys(pages))
    fs.writeFileSync(path.join(folder, `${page}.html`), `${HEAD}<script type="module" src="${page}.js"></script>`);
}
