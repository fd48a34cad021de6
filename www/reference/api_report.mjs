// Writes the built client's public API to web-client/client.api.md, so that every API change shows up in a diff.
//
//     npm run api          writes the report
//     npm run api:check    fails when it is stale

import fs from "node:fs";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { Extractor, ExtractorConfig } from "@microsoft/api-extractor";

const root = fileURLToPath(new URL("../../", import.meta.url));
const scratch = path.join(root, "target/api");
const isCheck = process.argv.includes("--check");

/** A stub for Cloudflare's types, which conflict with the DOM's. The report only needs `DurableObject`. */
const PEERS = `declare module "cloudflare:workers" { export class DurableObject<Env> { protected env: Env; } }`;

const manifest = path.join(root, "target/client-package/package.json");
// API Extractor accepts a single entry point, so generate one that re-exports each of the package's entry points as a
// namespace. A type that several of them share then appears only once.
const namespaces = Object.entries(JSON.parse(fs.readFileSync(manifest, "utf8")).exports)
  .filter(([, target]) => typeof target === "object")
  .map(([entry, target]) => {
    const name = entry.slice(2).replace("-", "_") || "client";
    return `import * as ${name}_entry from "../client-package/${target.default}";\nexport { ${name}_entry };\n`;
  });

const entries = path.join(scratch, "client.d.ts");
const peers = path.join(scratch, "peers.d.ts");
fs.mkdirSync(scratch, { recursive: true });
fs.writeFileSync(entries, namespaces.join(""));
fs.writeFileSync(peers, PEERS);

const config = ExtractorConfig.prepare({
  configObjectFullPath: undefined,
  packageJsonFullPath: manifest,
  configObject: {
    projectFolder: scratch,
    mainEntryPointFilePath: entries,
    newlineKind: "lf",
    compiler: {
      overrideTsconfig: {
        compilerOptions: { strict: true, target: "es2022", module: "preserve", types: [] },
        files: [entries, peers],
      },
    },
    apiReport: {
      enabled: true,
      reportFileName: "client",
      reportFolder: path.join(root, "web-client"),
      reportTempFolder: scratch,
      // Include unexported types, because they are still part of the public signatures that use them.
      includeForgottenExports: true,
    },
    // Report only compiler errors. TypeDoc already checks the doc comments and that no type is missing from the
    // reference.
    messages: {
      compilerMessageReporting: { default: { logLevel: "error" } },
      extractorMessageReporting: { default: { logLevel: "none" } },
      tsdocMessageReporting: { default: { logLevel: "none" } },
    },
  },
});

if (!Extractor.invoke(config, { localBuild: !isCheck, printApiReportDiff: isCheck }).succeeded) {
  if (isCheck) console.error("If the change of the API is intended, run `npm run api` and commit the report.");
  process.exitCode = 1;
}
