// A step of the client's build: puts each library into the one script that imports it, and the generated code with `@bufbuild/protobuf`.
//
//     node web-client/tools/bundle_libraries.mjs DIST
//
// A page may load the package without a bundler, and its workers then cannot import a package by its name (decision 0015).

import fs from "node:fs";
import path from "node:path";
import { build } from "esbuild";

const dist = path.resolve(process.argv[2]);
const transport = path.join(dist, "backend/transport");

/**
 * Returns a plugin that edits the scripts whose path matches.
 * @param {RegExp} filter @param {(text: string) => string} edit
 * @returns {import("esbuild").Plugin}
 */
const editing = (filter, edit) => ({
  name: filter.source,
  setup: ({ onLoad }) => onLoad({ filter }, ({ path: file }) => ({ contents: edit(fs.readFileSync(file, "utf8")) })),
});

/** The generator writes each descriptor in base64, which hides its repeated names from compression. Plain bytes save about 3 KiB. */
const plainDescriptors = editing(/\/transport\/generated\//, (text) =>
  text.replace(/(?<=fileDesc\()"([^"]+)"/, (_, base64) => `btoa(${JSON.stringify(atob(base64))})`),
);

/** The library has many enums that it never uses, in a form that esbuild cannot leave out. This saves about 1 KiB. */
const pureEnums = editing(/\/descriptor_pb\.js$/, (text) =>
  text.replace(
    /^export var (\w+);\n\(function \(\1\) \{$(.*?)^\}\)\(\1 \|\| \(\1 = \{\}\)\);$/gms,
    "export var $1 = /* @__PURE__ */ (($1) => {$2 return $1; })({});",
  ),
);

await build({
  entryPoints: [
    "backend/transport/protobuf.js",
    "rules/content/bidi.js",
    "rules/content/linkify.js",
    "rules/content/picture.js",
    "conversations/rules/value_key.js",
  ].map((script) => path.join(dist, script)),
  outdir: dist,
  outbase: dist,
  allowOverwrite: true,
  bundle: true,
  format: "esm",
  target: "es2022",
  // The library would read a variable that turns its 64-bit numbers into strings.
  define: { process: "undefined" },
  plugins: [plainDescriptors, pureEnums],
});
for (const file of fs.globSync("generated/**/*.js", { cwd: transport })) fs.rmSync(path.join(transport, file));
