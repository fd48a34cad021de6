// Runs the built Worker on wrangler's emulator, which can evict objects on request and accepts non-text variables.

/** @import { Miniflare as Emulator } from "miniflare" */
import { on, once } from "node:events";
import fs from "node:fs";
import { createRequire } from "node:module";
import { DEFAULT_DEADLINE_MS } from "./until.mjs";

const require = createRequire(createRequire(import.meta.url).resolve("wrangler"));
/** @type {new (options: object) => Emulator} */
const Miniflare = require("miniflare").Miniflare;

/** The Worker's name in the emulator. */
export const SCRIPT = "conclave";

/**
 * Starts an emulator. `variables` may be strings or other JSON values. If `state` is given, storage is persisted in
 * that folder. `main` is a module to run instead of the Worker, which it can import as `./entry.js`.
 * @param {{
 *   variables: object, state?: string, bindings?: object, testBuild?: boolean, inspectorPort?: number, main?: URL
 * }} options
 * @returns {Emulator}
 */
export function startEmulator({ variables, state, bindings, testBuild = false, inspectorPort, main }) {
  /** @param {string} name */
  const built = (name) =>
    fs.readFileSync(new URL(`../../target/worker${testBuild ? "-test" : ""}/${name}`, import.meta.url));
  const classes = ["ConclaveSequencer", "ConclaveShard", "ConclaveRegistry"];
  /** @param {unknown} value */
  const toBinding = (value) => ({ type: typeof value === "string" ? "text" : "json", value });
  const config = {
    name: SCRIPT,
    compatibilityDate: "2026-11-17",
    compatibilityFlags: ["no_web_socket_compression"],
    manifest: {
      mainModule: main ? "main.js" : "entry.js",
      modules: {
        ...(main && { "main.js": { type: "esm", contents: fs.readFileSync(main, "utf8") } }),
        "entry.js": { type: "esm", contents: built("entry.js").toString() },
        "index_bg.wasm": { type: "wasm", contents: new Uint8Array(built("index_bg.wasm")) },
      },
    },
    exports: Object.fromEntries(classes.map((name) => [name, { type: "durable-object", storage: "sqlite" }])),
    env: {
      ...bindings,
      ...Object.fromEntries(
        classes.map((exportName) => [exportName, { type: "durable-object", worker: SCRIPT, exportName }]),
      ),
      ...Object.fromEntries(Object.entries(variables).map(([name, value]) => [name, toBinding(value)])),
    },
  };
  // Without `cf: false`, every start fetches sample data from Cloudflare and caches it in node_modules.
  return new Miniflare({ cf: false, resourcePersistencePath: state, inspectorPort, workers: [{ config }] });
}

/**
 * Waits until an emulator is ready, and returns its URL.
 * @param {Emulator} emulator
 */
export async function emulatorUrl(emulator) {
  return String(await emulator.ready).replace(/\/$/, "");
}

/**
 * Connects to the inspector of an emulator that was started with an `inspectorPort`. The returned `bytes()` forces a
 * garbage collection and returns the combined size of the Worker's JavaScript heap and array buffers.
 * @param {Emulator} emulator
 */
export async function inspectHeap(emulator) {
  const socket = new WebSocket(new URL(`/core:user:${SCRIPT}`, await emulator.getInspectorURL()));
  await once(socket, "open");
  let id = 0;
  /** @param {string} method */
  const ask = async (method) => {
    socket.send(JSON.stringify({ id: (id += 1), method }));
    for await (const [{ data }] of on(socket, "message", { signal: AbortSignal.timeout(DEFAULT_DEADLINE_MS) })) {
      const answer = JSON.parse(data);
      if (answer.id === id) return answer.result;
    }
  };
  const bytes = async () => {
    // Taking a heap snapshot forces a garbage collection.
    await ask("HeapProfiler.takeHeapSnapshot");
    const { usedSize, backingStorageSize } = await ask("Runtime.getHeapUsage");
    return usedSize + backingStorageSize;
  };
  return { bytes, close: () => socket.close() };
}
