// Generates the table of download sizes for each package entry in web-client/README.md.
//
//     node web-client/tools/sizes.mjs            writes the table
//     node web-client/tools/sizes.mjs --check    fails when it is stale, or when the endpoint exceeds its size budget

import path from "node:path";
import zlib from "node:zlib";
import fs from "node:fs";
import { fileURLToPath } from "node:url";
import { build } from "esbuild";
import { put } from "./generated.mjs";

const root = fileURLToPath(new URL("../../", import.meta.url));
const package_ = path.join(root, "target/client-package");
const MODULE = "conclave_web_client_bg.wasm";
/** The endpoint's size budget, including module and glue, in KiB after brotli. */
const ENDPOINT_KIB_MAX = 640;
/**
 * The budgets of the entries that add code from `app/` to an endpoint. `/app` has all of it, with the check of a receipt.
 * @type {Record<string, number>}
 */
const LAYERED_KIB_MAX = { "./app": 732, "./cloudflare": 711, "./react": 712, "./service-worker": 667 };
/** The allowed difference between table and build, in KiB. Covers rounding and compiler versions. */
const ROUNDING_KIB = 1;

const { exports } = JSON.parse(fs.readFileSync(path.join(package_, "package.json"), "utf8"));
const entries = Object.entries(exports).filter(([, target]) => typeof target === "object");

/** @param {string} file */
const brotli = (file) => {
  const { BROTLI_PARAM_QUALITY, BROTLI_PARAM_LGWIN, BROTLI_PARAM_SIZE_HINT } = zlib.constants;
  const bytes = fs.readFileSync(file);
  const params = { [BROTLI_PARAM_QUALITY]: 11, [BROTLI_PARAM_LGWIN]: 24, [BROTLI_PARAM_SIZE_HINT]: bytes.length };
  return zlib.brotliCompressSync(bytes, { params }).length;
};
const sizes = new Map();
/** @param {string} file @returns {number} */
const sizeOf = (file) => {
  if (!sizes.has(file)) sizes.set(file, brotli(file));
  return sizes.get(file);
};

/**
 * Lists the scripts that an entry imports, including dynamic imports.
 * @param {string} entry
 */
async function scriptsOf(entry) {
  const { metafile } = await build({
    entryPoints: [entry],
    bundle: true,
    format: "esm",
    write: false,
    metafile: true,
    // The module is counted apart.
    external: ["cloudflare:workers", "react", "*.wasm"],
    absWorkingDir: package_,
    outdir: "unused",
    logLevel: "error",
  });
  return Object.keys(metafile.inputs).map((file) => path.join(package_, file));
}

/** @param {number} bytes */
const kib = (bytes) => (bytes / 1024).toFixed(1);
const rows = ["| import | scripts | module | together |", "|---|---|---|---|"];
const module = sizeOf(path.join(package_, "dist", MODULE));
let isTooLarge = false;
for (const [name, target] of entries) {
  const scripts = await scriptsOf(path.join(package_, target.default));
  const own = scripts.map(sizeOf).reduce((one, other) => one + other, 0);
  // An entry that imports the glue also loads the module.
  const loads = scripts.some((file) => file.endsWith("conclave_web_client.js")) ? module : 0;
  rows.push(
    `| \`@conclave/client${name.slice(1)}\` | ${kib(own)} | ${loads ? kib(loads) : ""} | ${kib(own + loads)} |`,
  );
  const kibMax = LAYERED_KIB_MAX[name] ?? ENDPOINT_KIB_MAX;
  if ((own + loads) / 1024 > kibMax) {
    console.error(`@conclave/client${name.slice(1)} takes ${kib(own + loads)} KiB of brotli, and may take ${kibMax}`);
    isTooLarge = true;
  }
}
const table = rows.join("\n");
console.error(table);

/** @param {string} text */
const numbers = (text) => text.match(/\d+\.\d+/g)?.map(Number) ?? [];
/** @param {string} text */
const shape = (text) => text.replace(/\d+\.\d+/g, "N");
put(
  path.join(root, "web-client/README.md"),
  "sizes",
  table,
  (held, wanted) =>
    shape(held) === shape(wanted) &&
    numbers(held).every((number, at) => Math.abs(number - numbers(wanted)[at]) <= ROUNDING_KIB),
);
if (isTooLarge) process.exitCode = 1;
