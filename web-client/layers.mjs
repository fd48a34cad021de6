// Who may import whom in @conclave/client, as rules for dependency-cruiser. `npm run lint` checks them.
// Imports of types count too. `CORE` and `FEATURES` say what each folder of ts/ is for. The loose files there are the
// entry points, and the scripts beside the wasm module.

import fs from "node:fs";

const TS = "^web-client/ts/";

/** The wasm module with its glue, and the two scripts that must lie beside it. */
const BESIDE_THE_MODULE = [`${TS}(module_address|worker_starters)\\.ts$`, "/conclave_web_client(\\.js|_bg\\.wasm)$"];

/** The files whose types the module's declarations import. dependency-cruiser does not read those, so this finds them in the Rust. */
const NAMED_BY_THE_MODULE = fs
  .globSync("web-client/src/**/*.rs")
  .flatMap((file) => [...fs.readFileSync(file, "utf8").matchAll(/import\('\.\/([\w/]+)\.js'\)/g)])
  .map(([, name]) => `${TS}${name}\\.ts$`);

/** The libraries that rules import, each with its rule. The package has a library only in the script of that rule. */
const RULES_LIBRARIES = {
  "node_modules/bidi-js/": "rules/content/bidi.ts",
  "node_modules/image-dimensions/": "rules/content/picture.ts",
  "node_modules/linkify-it/": "rules/content/linkify.ts",
  "node_modules/@noble/hashes/": "conversations/rules/value_key.ts",
};

/** The folders that an app downloads with `Endpoint`. */
const CORE = [
  "rules", // Errors, events, the log, and what a post means and shows, all without I/O. Start at types.ts.
  "time", // Timers and clocks. Start at timer.ts.
  "backend", // The client of the Backend API, with its transport. Start at backend.ts.
  "wasm", // Finds and loads the wasm module. Start at source.ts.
  "hosts", // The database, locks and stored key, in a browser, in Node and in a Durable Object. Start at host.ts.
  "deployment", // Asks an address which deployment it is, and who is logged in. Start at deployment.ts.
  "owner", // Runs the wasm module for one store. Start at local_endpoint.ts.
  "tabs", // Elects the store's owner, and carries calls and events between it and each tab. Start at tab_client.ts.
  "endpoint", // The public class, with its opening, sends, histories and files. Start at endpoint.ts.
];

/** The folders that an app downloads only with another entry point. */
export const FEATURES = [
  "users", // Looks up a user's devices, and checks whether a post's device is retired or suspended. Start at judge.ts.
  "conversations", // Shows one conversation, and lists them all. Start at view.ts.
  "evidence", // Checks the export of a conversation, and says whether it can mislead. Start at check.ts.
  "notifications", // Handles a push in a service worker, and shows the notification. Start at visit.ts.
  "agents", // The loop in which an agent answers messages. Start at server.ts.
  "app", // Builds the features' parts for one endpoint, and has their public functions. Start at parts.ts.
  "react", // The provider, the hooks, <Chat> and <ConversationList>. Start at provider.tsx.
  "cloudflare", // Runs an agent in a Durable Object. Start at agent_object.ts.
];

/** All folders, lowest first. Each imports only from those before it. */
const LAYERS = [...CORE, ...FEATURES];

const CORE_ENTRY_POINTS = `${TS}(index|node|worker|conclave_worker|backend)\\.ts$`;
const FEATURE_ENTRY_POINTS = `${TS}(app|react|cloudflare|service_worker|verify)\\.ts$`;

const anyOf = (/** @type {string[]} */ layers) => `${TS}(${layers.join("|")})/`;

/** @type {import("dependency-cruiser").IConfiguration} */
export default {
  forbidden: [
    {
      name: "rules-import-only-rules",
      comment: "A rule does no I/O. Pass it the facts that it needs.",
      severity: "error",
      from: { path: "/rules/" },
      to: { pathNot: ["/rules/", ...Object.keys(RULES_LIBRARIES)] },
    },
    {
      name: "one-module-imports-protobuf",
      comment:
        "Import it from backend/transport/protobuf.ts. The package has the library and the generated code only in that script.",
      severity: "error",
      from: { path: TS, pathNot: `${TS}backend/transport/(protobuf\\.ts$|generated/)` },
      to: { path: ["@bufbuild/", `${TS}backend/transport/generated/`] },
    },
    ...Object.entries(RULES_LIBRARIES).map(([library, rule]) => ({
      name: "one-module-imports-a-library",
      comment: `Use ${rule}.`,
      severity: /** @type {const} */ ("error"),
      from: { path: TS, pathNot: `${TS}${rule}$` },
      to: { path: library },
    })),
    ...LAYERS.map((layer, index) => ({
      name: "only-from-lower-layers",
      comment: "Move what both folders need into the lower one.",
      severity: /** @type {const} */ ("error"),
      from: { path: anyOf([layer]) },
      to: { path: TS, pathNot: [anyOf(LAYERS.slice(0, index + 1)), ...BESIDE_THE_MODULE] },
    })),
    {
      name: "no-cycle",
      comment: "Move what both files need into a third, or pass it as an argument.",
      severity: "error",
      from: {},
      to: { circular: true },
    },
    {
      name: "no-cycle-through-the-module",
      comment: "Move the type that the Rust names into wasm/results.ts.",
      severity: "error",
      from: { path: NAMED_BY_THE_MODULE },
      to: { path: "/conclave_web_client\\.js$", reachable: true },
    },
    {
      name: "the-core-imports-no-feature",
      comment: "Every app would download it. Export it from another entry point.",
      severity: "error",
      from: { path: [CORE_ENTRY_POINTS, ...BESIDE_THE_MODULE] },
      to: { path: [anyOf(FEATURES), FEATURE_ENTRY_POINTS] },
    },
    {
      name: "every-file-has-a-layer",
      comment: "Move the file into a folder, or list the new folder or entry point in web-client/layers.mjs.",
      severity: "error",
      from: {},
      module: {
        path: TS,
        pathNot: [anyOf(LAYERS), CORE_ENTRY_POINTS, FEATURE_ENTRY_POINTS, ...BESIDE_THE_MODULE],
        // A rule about a file must have this condition. 100 is its maximum.
        numberOfDependentsLessThan: 100,
      },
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
    enhancedResolveOptions: { extensions: [".ts", ".tsx", ".js"] },
  },
};
