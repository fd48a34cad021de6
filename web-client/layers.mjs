// The import rules of @conclave/client, as a dependency-cruiser configuration that `npm run lint` checks. Type-only
// imports count too. `CORE` and `FEATURES` describe each folder of ts/. The files directly in ts/ are the entry points
// and the scripts that sit next to the wasm module.

import fs from "node:fs";

const TS = "^web-client/ts/";

/** Patterns for the wasm module, its glue code, and the two scripts that must sit next to it. */
const BESIDE_THE_MODULE = [`${TS}(wasm_url|worker_starters)\\.ts$`, "/conclave_web_client(\\.js|_bg\\.wasm)$"];

/**
 * Patterns for the files whose types the wasm module's declarations import. dependency-cruiser does not read those
 * declarations, so the imports are extracted from the Rust source.
 */
const NAMED_BY_THE_MODULE = fs
  .globSync("web-client/src/**/*.rs")
  .flatMap((file) => [...fs.readFileSync(file, "utf8").matchAll(/import\('\.\/([\w/]+)\.js'\)/g)])
  .map(([, name]) => `${TS}${name}\\.ts$`);

/**
 * The third-party libraries that code under `rules/` may import, each mapped to the only file that may import it. The
 * published package bundles each library into that file's script alone.
 */
const RULES_LIBRARIES = {
  "node_modules/bidi-js/": "rules/content/bidi.ts",
  "node_modules/image-dimensions/": "rules/content/picture.ts",
  "node_modules/linkify-it/": "rules/content/linkify.ts",
  "node_modules/@noble/hashes/(?!utils)": "rules/conversation_key.ts",
  "node_modules/@noble/hashes/utils": "rules/util/hex.ts",
};

/** The folders that every app downloads with `Endpoint`, because any tab or service worker may own the store. */
const CORE = [
  "rules", // Errors, events, logging, and how posts are parsed and shown. No I/O. Start at types.ts.
  "time", // Timers and clocks. Start at timer.ts.
  "backend", // The Backend API client and its transport. Start at backend.ts.
  "wasm", // Finds and loads the wasm module. Start at source.ts.
  "hosts", // Database, locks and key storage for browsers, Node and Durable Objects. Start at host.ts.
  "deployment", // Discovers the deployment at a URL, and who is logged in. Start at deployment.ts.
  "owner", // Runs the wasm module for one store. Start at local_endpoint.ts.
  "store", // Reads histories and values through the engine's operations. Start at owned_store.ts.
  "users", // Looks up users' devices, and detects posts from retired or suspended ones. Start at author_checker.ts.
  "files", // Stores, transfers and fetches encrypted files. Start at file_keeper.ts.
  "outbox", // Holds the posts that views have sent until the engine can take them. Start at outbox.ts.
  "conversations", // Loads what each view shows, and sends it to the view's tab. Start at view_server.ts.
  "services", // Offers the four folders above, and the engine, to all tabs. Start at store_services.ts.
  "tabs", // Elects the store owner, and relays calls and events to and from it. Start at tab_client.ts.
  "endpoint", // The public class: opening, sending, histories and files. Start at endpoint.ts.
];

/** The folders that an app downloads only if it imports an additional entry point. */
export const FEATURES = [
  "views", // A tab's view of one conversation, and its list of all conversations. Start at view.ts.
  "evidence", // Verifies an exported conversation, and reports whether it could mislead. Start at check_export.ts.
  "notifications", // Handles a push in a service worker, and shows the notification. Start at process_push.ts.
  "agents", // The loop in which an agent answers messages. Start at server.ts.
  "app", // The public functions of the features above. Start at conversations.ts.
  "react", // The provider, the hooks, <Chat> and <ConversationList>. Start at provider.tsx.
  "cloudflare", // Runs an agent in a Durable Object. Start at agent_object.ts.
];

/** All folders, lowest layer first. Each may import only from those before it. */
const LAYERS = [...CORE, ...FEATURES];

const CORE_ENTRY_POINTS = `${TS}(index|node|worker|conclave_worker|backend)\\.ts$`;
const FEATURE_ENTRY_POINTS = `${TS}(app|react|cloudflare|service_worker|verify)\\.ts$`;

const layersPathPattern = (/** @type {string[]} */ layers) => `${TS}(${layers.join("|")})/`;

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
      from: { path: layersPathPattern([layer]) },
      to: { path: TS, pathNot: [layersPathPattern(LAYERS.slice(0, index + 1)), ...BESIDE_THE_MODULE] },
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
      comment: "Move the type that the Rust names into wasm/result_types.ts.",
      severity: "error",
      from: { path: NAMED_BY_THE_MODULE },
      to: { path: "/conclave_web_client\\.js$", reachable: true },
    },
    {
      name: "the-core-imports-no-feature",
      comment: "Every app would download it. Export it from another entry point.",
      severity: "error",
      from: { path: [CORE_ENTRY_POINTS, ...BESIDE_THE_MODULE] },
      to: { path: [layersPathPattern(FEATURES), FEATURE_ENTRY_POINTS] },
    },
    {
      name: "every-file-has-a-layer",
      comment: "Move the file into a folder, or list the new folder or entry point in web-client/layers.mjs.",
      severity: "error",
      from: {},
      module: {
        path: TS,
        pathNot: [layersPathPattern(LAYERS), CORE_ENTRY_POINTS, FEATURE_ENTRY_POINTS, ...BESIDE_THE_MODULE],
        // dependency-cruiser requires this condition in a `module` rule, and 100 is the highest it allows.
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
