// Importing this module adds the limits probe to every Worker with our backend that Miniflare starts in this process.
// Both wrangler and Vite use Miniflare. Miniflare has no hook for this, so two statements in its source are patched,
// and loading it fails if they have changed.

import Module from "node:module";
import path from "node:path";
import { ENTRYPOINT, probedModules, V8_FLAGS } from "./probe_config.mjs";

/** Patches that make Miniflare delay building workerd's configuration until the process id is known. */
const PATCHES = /** @type {const} */ ([
  [
    /const configBuffer = serializeConfig\((\w+)\);/,
    "const configBuffer = (pid) => serializeConfig(withProbe($1, pid));",
  ],
  [/runtimeProcess\.stdin\.write\(configBuffer\);/, "runtimeProcess.stdin.write(configBuffer(runtimeProcess.pid));"],
]);

/**
 * @typedef {{ modules: { name: string }[], durableObjectNamespaces?: { className: string }[] }} Worker
 * @param {{ services: { name: string, worker?: Worker }[], sockets: object[], v8Flags: string[] }} config
 * @param {number} pid
 */
function withProbe(config, pid) {
  const classesOf = (/** @type {Worker | undefined} */ worker) =>
    worker?.durableObjectNamespaces?.map(({ className }) => className) ?? [];
  const app = config.services.find(({ worker }) => classesOf(worker).includes("ConclaveShard"));
  if (app?.worker === undefined) return config;
  const { name, worker } = app;
  const modules = [...probedModules(worker.modules[0].name, classesOf(worker)), ...worker.modules];
  const address = `unix:${path.join(String(process.env.LIMITS_FOLDER), `${pid}.sock`)}`;
  return {
    ...config,
    services: config.services.map((service) => (service === app ? { name, worker: { ...worker, modules } } : service)),
    sockets: [...config.sockets, { name: "limits", address, http: {}, service: { name, entrypoint: ENTRYPOINT } }],
    v8Flags: [...config.v8Flags, ...V8_FLAGS],
  };
}

const compile = Reflect.get(Module.prototype, "_compile");
Object.assign(globalThis, { withProbe });
Object.assign(Module.prototype, {
  /** @param {string} source @param {string} file @param {unknown[]} rest */
  _compile(source, file, ...rest) {
    for (const [plain, patched] of file.endsWith(path.normalize("/miniflare/dist/src/index.js")) ? PATCHES : []) {
      if (!plain.test(source)) throw new Error(`Miniflare no longer has ${plain}: adapt ${import.meta.url}`);
      source = source.replace(plain, patched);
    }
    return compile.call(this, source, file, ...rest);
  },
});
