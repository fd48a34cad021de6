// Builds the page that checks a history as one HTML file, so that a saved copy works without a server.

import { createHash } from "node:crypto";
import fs from "node:fs";
import { gzipSync } from "node:zlib";
import { build } from "esbuild";
import { ENTRY_POINTS } from "./entry_points.mjs";
import { inCheckout, read, write } from "./files.mjs";
import { frame, head } from "./frame.mjs";

const CLIENT = "target/client-package/dist";

/** @param {string} file */
const packed = (file) => gzipSync(fs.readFileSync(inCheckout(file))).toString("base64");
/** @param {string} source */
const allowed = (source) => `'sha256-${createHash("sha256").update(source).digest("base64")}'`;

/** @param {string} entry */
async function bundled(entry) {
  const { outputFiles } = await build({
    entryPoints: [inCheckout(`www/verify/${entry}`)],
    bundle: true,
    minify: true,
    write: false,
    format: "esm",
    target: "es2022",
    alias: Object.fromEntries(ENTRY_POINTS),
  });
  return outputFiles[0].text;
}

/** @param {string} site */
export async function buildVerify(site) {
  const [script, style] = await Promise.all(["main.ts", "style.css"].map(bundled));
  // The browser itself refuses every request to the network. `blob:` lets the demo hand a file over.
  const policy = `default-src 'none'; script-src ${allowed(script)} 'wasm-unsafe-eval'; style-src ${allowed(style)}; img-src data:; connect-src blob:; base-uri 'none'; form-action 'none'`;
  const parts = {
    head: head(policy, `<link rel="icon" href="data:image/svg+xml,${encodeURIComponent(read("www/favicon.svg"))}">`),
    style: `<style>${style}</style>`,
    script: `<script type="module">${script}</script>`,
    wasm: packed(`${CLIENT}/conclave_web_client_bg.wasm`),
    sample: packed("www/verify/sample.jsonl"),
  };
  write(site, "/verify/", frame(read("www/verify/index.html"), "/verify/", parts));
}
