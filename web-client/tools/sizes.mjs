// Generates the table of download sizes in the client's README: one row for each entry point.
//
//     node web-client/tools/sizes.mjs            writes the table
//     node web-client/tools/sizes.mjs --check    fails when it is stale, or when an entry exceeds its size budget

import path from "node:path";
import zlib from "node:zlib";
import fs from "node:fs";
import { fileURLToPath } from "node:url";
import { build } from "esbuild";
import { ENTRY_POINTS } from "../../www/build/entry_points.mjs";
import { writeSection } from "./generated_section.mjs";

const root = fileURLToPath(new URL("../../", import.meta.url));
const MODULE = path.join(root, "target/client-package/dist/conclave_web_client_bg.wasm");
const README = path.join(root, "web-client/README.md");
/**
 * The endpoint's size budget, including the wasm module and its glue code, in KiB after Brotli compression. It is not a
 * target, and exists only to catch unintended growth.
 */
const ENDPOINT_KIB_MAX = 782;
/**
 * The size budgets of the entry points that add code on top of an endpoint, in KiB after Brotli compression.
 * @type {Record<string, number>}
 */
const LAYERED_KIB_MAX = {
  "@conclave/client/app": 826,
  "@conclave/client/cloudflare": 850,
  "@conclave/client/react": 886,
  "@conclave/client/service-worker": 790,
};
/**
 * The allowed difference between the README's table and the measured sizes, in KiB, to absorb rounding and differences
 * between compiler versions.
 */
const ROUNDING_KIB = 1;

/** @param {string} file */
const brotliSize = (file) => {
  const { BROTLI_PARAM_QUALITY, BROTLI_PARAM_LGWIN, BROTLI_PARAM_SIZE_HINT } = zlib.constants;
  const bytes = fs.readFileSync(file);
  const params = { [BROTLI_PARAM_QUALITY]: 11, [BROTLI_PARAM_LGWIN]: 24, [BROTLI_PARAM_SIZE_HINT]: bytes.length };
  return zlib.brotliCompressSync(bytes, { params }).length;
};
const sizes = new Map();
/** @param {string} file @returns {number} */
const cachedBrotliSize = (file) => {
  if (!sizes.has(file)) sizes.set(file, brotliSize(file));
  return sizes.get(file);
};

/**
 * Lists the scripts that an entry imports, including dynamic imports.
 * @param {string} entry
 */
async function importedScripts(entry) {
  const { metafile } = await build({
    entryPoints: [entry],
    bundle: true,
    format: "esm",
    write: false,
    metafile: true,
    // The wasm module is measured separately.
    external: ["cloudflare:workers", "react", "*.wasm"],
    absWorkingDir: root,
    outdir: "unused",
    logLevel: "error",
  });
  return Object.keys(metafile.inputs).map((file) => path.join(root, file));
}

/** @param {number} bytes */
const formatKib = (bytes) => (bytes / 1024).toFixed(1);

/** Measures each entry point, and fails the script if one exceeds its budget. */
async function measureEntryPoints() {
  const rows = ["| import | scripts | module | together |", "|---|---|---|---|"];
  for (const [name, entry] of ENTRY_POINTS) {
    const scripts = await importedScripts(entry);
    const own = scripts.map(cachedBrotliSize).reduce((one, other) => one + other, 0);
    // An entry point that imports the wasm-bindgen glue also loads the wasm module.
    const loads = scripts.some((file) => file.endsWith("conclave_web_client.js")) ? cachedBrotliSize(MODULE) : 0;
    rows.push(`| \`${name}\` | ${formatKib(own)} | ${loads ? formatKib(loads) : ""} | ${formatKib(own + loads)} |`);
    const kibMax = LAYERED_KIB_MAX[name] ?? ENDPOINT_KIB_MAX;
    if ((own + loads) / 1024 > kibMax) {
      console.error(`${name} takes ${formatKib(own + loads)} KiB of brotli, and may take ${kibMax}`);
      process.exitCode = 1;
    }
  }
  return rows.join("\n");
}

/** @param {string} text */
const extractNumbers = (text) => text.match(/\d+\.\d+/g)?.map(Number) ?? [];
/** @param {string} text */
const withoutNumbers = (text) => text.replace(/\d+\.\d+/g, "N");
/** @param {string} actual @param {string} wanted */
const matchesWithinRounding = (actual, wanted) =>
  withoutNumbers(actual) === withoutNumbers(wanted) &&
  extractNumbers(actual).every((number, at) => Math.abs(number - extractNumbers(wanted)[at]) <= ROUNDING_KIB);

const table = await measureEntryPoints();
console.error(table);
writeSection(README, "sizes", table, matchesWithinRounding);
