// Publishes the client package at `/client/`, with each entry point replaced by a bundle.
//
// Without bundling, a page would request about 90 scripts, and each endpoint's worker about 70.

import fs from "node:fs";
import { createRequire } from "node:module";
import path from "node:path";
import { build } from "esbuild";
import { ENTRY_POINTS } from "./entry_points.mjs";
import { checkoutPath } from "./files.mjs";

const DIST = checkoutPath("target/client-package/dist");

/**
 * The entry points that an ordinary web page can import. They share chunks, so a page that imports several still gets a
 * single wasm module and a single set of error classes.
 */
export const PUBLISHED = ENTRY_POINTS.filter(([name]) => !/\/(cloudflare|service-worker)$/.test(name));

/** The URL of the site's only copy of React, imported by both the client's `react.js` entry point and the demo. */
const REACT = "/client/react_library.js";
export const REACT_ALIASES = {
  react: REACT,
  "react/jsx-runtime": REACT,
  "react-dom": REACT,
  "react-dom/client": REACT,
};

/**
 * The script that the client starts in a worker. It is the only script in that worker, so it needs no shared chunks.
 */
const WORKER_SCRIPT = "conclave_worker.js";

/**
 * Keeps wasm-bindgen's glue script out of the bundles. The script works only with the wasm module that it was generated
 * for, and tests replace the two together.
 *
 * @type {import("esbuild").Plugin}
 */
const separateGluePlugin = {
  name: "separate-glue",
  setup: ({ onResolve }) =>
    onResolve({ filter: /\/conclave_web_client\.js$/ }, () => ({
      path: "/client/conclave_web_client.js",
      external: true,
    })),
};

/**
 * The entry points that pages load together with `index.js`. `verify.js` is excluded so that a page that only verifies
 * exports loads as little code as possible.
 */
const ADDITIONS = ["app.js", "react.js"].map((entry) => path.join(DIST, entry));

/**
 * Reduces the number of chunks by making each entry point in `ADDITIONS` import `index.js`. esbuild emits one chunk for
 * each set of entry points that share code, so without these imports `index.js` alone would need 14 chunks.
 *
 * @type {import("esbuild").Plugin}
 */
const mergeChunksPlugin = {
  name: "few-chunks",
  setup: ({ onLoad }) =>
    onLoad({ filter: /\.js$/ }, ({ path: file }) =>
      ADDITIONS.includes(file)
        ? {
            contents: `${fs.readFileSync(file, "utf8")}\nexport {} from ${JSON.stringify(path.join(DIST, "index.js"))};`,
          }
        : undefined,
    ),
};

/** @param {string} site */
async function buildReact(site) {
  // List the exports explicitly, because React is a CommonJS module and `export *` would not re-export its names.
  const names = Object.keys(createRequire(import.meta.url)("react")).filter((name) =>
    /^(use[A-Z]|create|memo$|Component|Fragment$)/.test(name),
  );
  const contents = `export { ${names} } from "react";
    export { jsx, jsxs } from "react/jsx-runtime";
    export { flushSync } from "react-dom";
    export { createRoot } from "react-dom/client";`;
  const stdin = { contents, resolveDir: checkoutPath(".") };
  const outfile = path.join(site, REACT);
  // The source map is needed because `buildNotices` reads it to find the bundled packages and their licences.
  await build({ stdin, outfile, bundle: true, minify: true, sourcemap: true, format: "esm", target: "es2022" });
}

/**
 * Builds the site's `/client/` folder inside the output folder `site`.
 * @param {string} site
 */
export async function buildClient(site) {
  const outdir = path.join(site, "client");
  fs.cpSync(DIST, outdir, { recursive: true });
  for (const entryPoints of [PUBLISHED.map(([, file]) => file), [path.join(DIST, WORKER_SCRIPT)]]) {
    await build({
      entryPoints,
      outbase: DIST,
      // Chunks must be in the same folder as the wasm module and the worker script, because they locate both relative
      // to `import.meta.url`.
      outdir,
      bundle: true,
      splitting: true,
      // Identifiers are not minified, because the browser console shows an error's class name.
      minifyWhitespace: true,
      format: "esm",
      target: "es2022",
      alias: REACT_ALIASES,
      external: [REACT],
      plugins: [separateGluePlugin, mergeChunksPlugin],
    });
  }
  await buildReact(site);
}
