// The floors of `ts/`, as rules for dependency-cruiser. `npm run lint` checks them. Imports of types count too.

const TS = "^web-client/ts/";

/** The wasm module with its glue, and the two scripts that must lie beside it. They belong to `endpoint/`. */
const BESIDE_THE_MODULE = [`${TS}(module_address|worker_starters)\\.ts$`, "/conclave_web_client(\\.js|_bg\\.wasm)$"];

/** @type {import("dependency-cruiser").IConfiguration} */
export default {
  forbidden: [
    {
      name: "rules-import-only-rules",
      comment: "A rule does no I/O. Pass it the facts that it needs.",
      severity: "error",
      from: { path: `${TS}rules/` },
      to: { pathNot: `${TS}rules/` },
    },
    {
      name: "endpoint-imports-only-rules",
      comment: "An app that imports only Endpoint must download nothing from app/.",
      severity: "error",
      from: { path: `${TS}endpoint/` },
      to: { path: TS, pathNot: [`${TS}(rules|endpoint)/`, ...BESIDE_THE_MODULE] },
    },
    {
      name: "app-uses-the-facade",
      comment: "Import it from endpoint/index.ts, or from endpoint/verify.ts if it needs no Endpoint.",
      severity: "error",
      from: { path: `${TS}app/` },
      to: { path: TS, pathNot: [`${TS}(rules|app)/`, `${TS}endpoint/(index|verify)\\.ts$`] },
    },
    {
      name: "no-cycle-of-folders",
      comment: "Move what both folders need into the lower one.",
      severity: "error",
      scope: "folder",
      from: { path: `${TS}(rules|endpoint|app)/` },
      to: { circular: true },
    },
  ],
  options: {
    tsPreCompilationDeps: true,
    doNotFollow: { path: "node_modules" },
    enhancedResolveOptions: { extensions: [".ts", ".js"] },
  },
};
