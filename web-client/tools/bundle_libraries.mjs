// A step of the client's build that bundles each third-party library into the one script that imports it, and bundles
// the generated code together with `@bufbuild/protobuf`.
//
//     node web-client/tools/bundle_libraries.mjs DIST
//
// A page may load the package without a bundler, in which case its workers cannot import packages by name (decision
// 0015).

import fs from "node:fs";
import path from "node:path";
import { build } from "esbuild";

const dist = path.resolve(process.argv[2]);
const transport = path.join(dist, "backend/transport");

/**
 * Returns an esbuild plugin that applies `edit` to each script whose path matches `filter`.
 * @param {RegExp} filter
 * @param {(text: string) => string} edit
 * @returns {import("esbuild").Plugin}
 */
const sourceTransformPlugin = (filter, edit) => ({
  name: filter.source,
  setup: ({ onLoad }) => onLoad({ filter }, ({ path: file }) => ({ contents: edit(fs.readFileSync(file, "utf8")) })),
});

/**
 * A plugin that rewrites the generated protobuf descriptors from base64 to plain bytes. Base64 hides their repeated
 * names from compression, so this saves about 3 KiB.
 */
const plainDescriptors = sourceTransformPlugin(/\/transport\/generated\//, (text) =>
  text.replace(/(?<=fileDesc\()"([^"]+)"/, (_, base64) => `btoa(${JSON.stringify(atob(base64))})`),
);

/**
 * A plugin that marks the protobuf library's descriptor enums as pure, so that esbuild can tree-shake the many unused
 * ones. This saves about 1 KiB.
 */
const pureEnums = sourceTransformPlugin(/\/descriptor_pb\.js$/, (text) =>
  text.replace(
    /^export var (\w+);\n\(function \(\1\) \{$(.*?)^\}\)\(\1 \|\| \(\1 = \{\}\)\);$/gms,
    "export var $1 = /* @__PURE__ */ (($1) => {$2 return $1; })({});",
  ),
);

/** Removes an import for unzipit's optional workers. Its specifier is a variable, which bundlers warn about. */
const withoutNodeWorkers = sourceTransformPlugin(/\/unzipit\.module\.js$/, (text) =>
  text.replace("await import(moduleId)", "{}"),
);

await build({
  entryPoints: [
    "backend/transport/protobuf.js",
    "evidence/zip_reader.js",
    "hosts/text_decoding.js",
    "rules/content/bidi.js",
    "rules/content/linkify.js",
    "rules/content/picture.js",
    "rules/util/hex.js",
    "rules/conversation_key.js",
    "views/zip_writer.js",
  ].map((script) => path.join(dist, script)),
  outdir: dist,
  outbase: dist,
  allowOverwrite: true,
  bundle: true,
  format: "esm",
  target: "es2022",
  // Otherwise the protobuf library would read an environment variable that turns its 64-bit integers into strings.
  define: { process: "undefined" },
  plugins: [plainDescriptors, pureEnums, withoutNodeWorkers],
});
for (const file of fs.globSync("generated/**/*.js", { cwd: transport })) fs.rmSync(path.join(transport, file));
