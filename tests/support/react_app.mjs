// Bundles and serves a page whose JSX script imports React and the client.

import path from "node:path";
import { build } from "esbuild";
import { root, serve } from "./project.mjs";

/** The bundle's output path. It is inside the client package, so that the bundle finds the worker and wasm module. */
const SCRIPT = "node_modules/@conclave/client/dist/page.js";

/**
 * @param {ReturnType<typeof import("./project.mjs").makeProject>} project
 * @param {{ html: string, jsx: string, headers?: Record<string, string> }} app
 */
export async function serveReactApp(project, { html, jsx, headers }) {
  project.write("index.html", `<!doctype html>${html}<script type="module" src="${SCRIPT}"></script>`);
  await build({
    stdin: { contents: jsx, loader: "jsx", resolveDir: project.path },
    nodePaths: [path.join(root, "node_modules")],
    jsx: "automatic",
    bundle: true,
    format: "esm",
    outdir: path.join(project.path, path.dirname(SCRIPT)),
    entryNames: path.basename(SCRIPT, ".js"),
  });
  return serve(project.path, headers);
}
