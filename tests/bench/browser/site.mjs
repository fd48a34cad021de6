// Serves `page.mjs` as an app would: bundled with the client, from an origin of its own, and with files that the browser may cache.

import fs from "node:fs";
import path from "node:path";
import { build } from "esbuild";
import { root, serve } from "../../support/project.mjs";
import { isProfiled } from "./cpu_profile.mjs";

const DIST = path.join(root, "target/client-package/dist");
const MODULE = "conclave_web_client_bg.wasm";

const RELEASED = { scripts: DIST, module: path.join(DIST, MODULE) };
/** A release has no function names. So a profile takes the TypeScript sources, and the module as it is before `wasm-opt`. */
const WITH_NAMES = {
  scripts: path.join(root, "web-client/ts"),
  module: path.join(root, "target/client-module/plain.wasm"),
};

/** Resolves the page's import of `client`, and the glue, which only a build has. */
const clientIn = (scripts) => ({
  name: "client",
  setup({ onResolve, onLoad }) {
    onResolve({ filter: /^client$/ }, () => ({ path: "client", namespace: "client" }));
    onLoad({ filter: /^client$/, namespace: "client" }, () => ({
      contents: 'export { Endpoint } from "./index.js"; export { conversation, conversations } from "./app.js";',
      resolveDir: scripts,
    }));
    onResolve({ filter: /\/conclave_web_client\.js$/ }, () => ({ path: path.join(DIST, "conclave_web_client.js") }));
  },
});

/** Builds the site into `folder`, and serves it. */
export async function serveSite(folder) {
  const { scripts, module } = isProfiled ? WITH_NAMES : RELEASED;
  await build({
    entryPoints: {
      page: path.join(import.meta.dirname, "page.mjs"),
      conclave_worker: path.join(scripts, "conclave_worker.js"),
    },
    bundle: true,
    format: "esm",
    target: "esnext",
    // The package's `sideEffects` names no source file.
    ignoreAnnotations: isProfiled,
    outdir: folder,
    plugins: [clientIn(scripts)],
  });
  fs.copyFileSync(module, path.join(folder, MODULE));
  const head = '<!doctype html><link rel="icon" href="data:,">';
  fs.writeFileSync(path.join(folder, "index.html"), `${head}<script type="module" src="page.js"></script>`);
  // `writeLongHistory` needs an empty page and the unbundled client.
  fs.writeFileSync(path.join(folder, "empty.html"), head);
  fs.cpSync(DIST, path.join(folder, "client"), { recursive: true });
  return serve(folder, { "cache-control": "max-age=86400" });
}
