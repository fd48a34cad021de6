// Builds the export verification page as a single HTML file, so that a saved copy works without a server.

import { createHash } from "node:crypto";
import fs from "node:fs";
import { gzipSync } from "node:zlib";
import { build } from "esbuild";
import { ENTRY_POINTS } from "./entry_points.mjs";
import { checkoutPath, read, write } from "./files.mjs";
import { applyLayout, renderHead } from "./layout.mjs";

const CLIENT = "target/client-package/dist";

/** @param {string} file */
const gzipToBase64 = (file) => gzipSync(fs.readFileSync(checkoutPath(file))).toString("base64");
/** @param {string} source */
const cspHash = (source) => `'sha256-${createHash("sha256").update(source).digest("base64")}'`;

/** @param {string} entry */
async function bundleEntry(entry) {
  const { outputFiles } = await build({
    entryPoints: [checkoutPath(`www/verify/${entry}`)],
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
  const [script, style] = await Promise.all(["main.ts", "style.css"].map(bundleEntry));
  // This policy makes the browser block all network requests. `blob:` is allowed so that the demo can pass a file to
  // this page.
  const policy = `default-src 'none'; script-src ${cspHash(script)} 'wasm-unsafe-eval'; style-src ${cspHash(style)}; img-src data:; connect-src blob:; base-uri 'none'; form-action 'none'`;
  const parts = {
    head: renderHead(
      policy,
      `<link rel="icon" href="data:image/svg+xml,${encodeURIComponent(read("www/favicon.svg"))}">`,
    ),
    style: `<style>${style}</style>`,
    script: `<script type="module">${script}</script>`,
    wasm: gzipToBase64(`${CLIENT}/conclave_web_client_bg.wasm`),
    sample: gzipToBase64("www/verify/sample.jsonl"),
  };
  write(site, "/verify/", applyLayout(read("www/verify/index.html"), "/verify/", parts));
}
