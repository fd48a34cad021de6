// Writes the public API of the built client into web-client/client.api.md, so that a diff shows every change of it.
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

/** Cloudflare's own types clash with those of the DOM, and the report shows only this name. */
const PEERS = `declare module "cloudflare:workers" { export class DurableObject<Env> { protected env: Env; } }`;

const manifest = path.join(root, "target/client-package/package.json");
// API Extractor reads one entry point. This one has a namespace for each of ours, so that a type which they share
// appears once.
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
      // A type without a public name is still a part of the signatures that use it.
      includeForgottenExports: true,
    },
    // TypeDoc checks the comments, and that no type is missing from the reference.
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
