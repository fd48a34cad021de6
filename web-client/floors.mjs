// Who may import whom in @conclave/client, as rules for dependency-cruiser. `npm run lint` checks them.
// Imports of types count too.

const TS = "^web-client/ts/";

/** The wasm module with its glue, and the two scripts that must lie beside it. They belong to `endpoint/`. */
const BESIDE_THE_MODULE = [`${TS}(module_address|worker_starters)\\.ts$`, "/conclave_web_client(\\.js|_bg\\.wasm)$"];

/** The one library that a rule imports. The package has it only in the script of that rule. */
const BIDI_LIBRARY = "node_modules/bidi-js/";

/** The features, lowest first. A feature imports only those before it, so they form no cycle. */
const FEATURES = [
  "live",
  "posts",
  "users",
  "evidence",
  "serve",
  "conversations",
  "retirement",
  "notifications",
  "react",
  "chat",
  "cloudflare",
];

const IN_A_FEATURE = `${TS}app/[^/]+/`;
const anyOf = (/** @type {string[]} */ features) => `${TS}app/(${features.join("|")})/`;

/** @type {import("dependency-cruiser").IConfiguration} */
export default {
  forbidden: [
    {
      name: "rules-import-only-rules",
      comment: "A rule does no I/O. Pass it the facts that it needs.",
      severity: "error",
      from: { path: "/rules/" },
      to: { pathNot: ["/rules/", BIDI_LIBRARY] },
    },
    {
      name: "the-floor-imports-only-itself",
      comment: "ts/rules/ is below every feature. Move the rule into the feature that it needs.",
      severity: "error",
      from: { path: `${TS}rules/` },
      to: { pathNot: [`${TS}rules/`, BIDI_LIBRARY] },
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
      name: "one-module-imports-protobuf",
      comment:
        "Import it from endpoint/transport/protobuf.ts. The package has the library and the generated code only in that script.",
      severity: "error",
      from: { path: TS, pathNot: `${TS}endpoint/transport/(protobuf\\.ts$|generated/)` },
      to: { path: ["@bufbuild/", `${TS}endpoint/transport/generated/`] },
    },
    {
      name: "one-module-imports-bidi",
      comment: "Use rules/content/bidi.ts.",
      severity: "error",
      from: { path: TS, pathNot: `${TS}rules/content/bidi\\.ts$` },
      to: { path: BIDI_LIBRARY },
    },
    {
      name: "no-cycle-of-folders",
      comment: "Move what both folders need into the lower one.",
      severity: "error",
      scope: "folder",
      from: { path: `${TS}(rules|endpoint)/` },
      to: { circular: true },
    },
    ...FEATURES.map((feature, index) => ({
      name: "no-cycle-of-features",
      comment: "Move what both features need into the lower one.",
      severity: /** @type {const} */ ("error"),
      from: { path: anyOf([feature]) },
      to: { path: IN_A_FEATURE, pathNot: anyOf(FEATURES.slice(0, index + 1)) },
    })),
    {
      name: "every-feature-is-listed",
      comment: "Add the folder to the list in web-client/floors.mjs.",
      severity: "error",
      from: {},
      to: { path: IN_A_FEATURE, pathNot: anyOf(FEATURES) },
    },
    {
      name: "the-client-imports-no-package-of-ours",
      comment: "The client imports its own files by their paths.",
      severity: "error",
      from: { path: TS },
      to: { path: ["^@conclave/", "^(apps|target)/"], pathNot: BESIDE_THE_MODULE },
    },
  ],
  options: {
    tsPreCompilationDeps: true,
    doNotFollow: { path: "node_modules" },
    exclude: { path: "\\.test\\.mjs$" },
    enhancedResolveOptions: { extensions: [".ts", ".js"] },
  },
};
