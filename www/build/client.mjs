// Publishes the client at `/client/`: the package's files, with each entry point replaced by a bundle.
//
// Without bundles a page asks for about 90 scripts, and the worker of each endpoint for about 70.

import fs from "node:fs";
import { createRequire } from "node:module";
import path from "node:path";
import { build } from "esbuild";
import { ENTRY_POINTS } from "./entry_points.mjs";
import { checkoutPath } from "./files.mjs";

const DIST = checkoutPath("target/client-package/dist");

/**
 * The entry points for a plain page, which may import several. They share chunks, so that it has one wasm module and
 * one set of error classes.
 */
export const PUBLISHED = ENTRY_POINTS.filter(([name]) => !/\/(cloudflare|service-worker)$/.test(name));

/** The site's one copy of React. The client's entry `react.js` and the demo both import it. */
const REACT = "/client/react_library.js";
export const REACT_ALIASES = {
  react: REACT,
  "react/jsx-runtime": REACT,
  "react-dom": REACT,
  "react-dom/client": REACT,
};

/** The script that the client starts in a worker. No other script runs there, so it needs no chunks. */
const WORKER_SCRIPT = "conclave_worker.js";

/**
 * Leaves wasm-bindgen's script in its own file. It fits only one wasm module, and tests replace the two together.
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

/** Pages use these together with `index.js`. Not `verify.js`: a page that only verifies should load little. */
const ADDITIONS = ["app.js", "react.js"].map((entry) => path.join(DIST, entry));

/**
 * Makes each addition import `index.js`. esbuild writes one chunk for each set of entry points that share code. Without
 * these imports, `index.js` alone needs 14 chunks.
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
  // React is CommonJS, so `export *` would find no names.
  const names = Object.keys(createRequire(import.meta.url)("react")).filter((name) =>
    /^(use[A-Z]|create|memo$|Component|Fragment$)/.test(name),
  );
  const contents = `export { ${names} } from "react";
    export { jsx, jsxs } from "react/jsx-runtime";
    export { flushSync } from "react-dom";
    export { createRoot } from "react-dom/client";`;
  const stdin = { contents, resolveDir: checkoutPath(".") };
  const outfile = path.join(site, REACT);
  // The site's licence notices are found through the source map.
  await build({ stdin, outfile, bundle: true, minify: true, sourcemap: true, format: "esm", target: "es2022" });
}

/**
 * Writes `/client/` of the site in the folder `site`.
 * @param {string} site
 */
export async function buildClient(site) {
  const outdir = path.join(site, "client");
  fs.cpSync(DIST, outdir, { recursive: true });
  for (const entryPoints of [PUBLISHED.map(([, file]) => file), [path.join(DIST, WORKER_SCRIPT)]]) {
    await build({
      entryPoints,
      outbase: DIST,
      // Chunks must lie beside the wasm module and the worker's script, which they find by `import.meta.url`.
      outdir,
      bundle: true,
      splitting: true,
      // Names stay, because a browser's console shows the class of an error.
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
