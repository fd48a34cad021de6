// A static import, because service workers forbid `import()`.
import * as core from "./conclave_web_client.js";
import { OpenError } from "./errors.js";
import type { OpenOptions } from "./types.js";

let compiled: Promise<WebAssembly.Module> | undefined;
let loaded: Promise<typeof core> | undefined;

/**
 * Loads the wasm module, once for the page. Importing the package does not fetch it.
 *
 * @throws {@link OpenError} `module-unavailable`, retryable if the download failed. A later call tries again.
 */
export function loadCore(wasm: OpenOptions["wasm"]): Promise<typeof core> {
  loaded ??= load(wasm).catch((error: unknown) => {
    loaded = undefined;
    throw error;
  });
  return loaded;
}

/** Like {@link loadCore}, but only downloads and compiles the module. Browsers do that off the page's thread. */
export function compileCore(wasm: OpenOptions["wasm"]): Promise<WebAssembly.Module> {
  compiled ??= compile(wasm).catch((error: unknown) => {
    compiled = undefined;
    throw error;
  });
  return compiled;
}

async function load(wasm: OpenOptions["wasm"]): Promise<typeof core> {
  await core.default({ module_or_path: await compileCore(wasm) }).catch((cause: unknown) => {
    compiled = undefined;
    throw loadFailure(cause);
  });
  return core;
}

async function compile(wasm: OpenOptions["wasm"]): Promise<WebAssembly.Module> {
  if (typeof WebAssembly === "undefined") throw unavailable("WebAssembly is missing or switched off here");
  const located = await locate(wasm).catch((cause: unknown) => {
    throw unavailable("its file was not found; pass its address or its bytes as the option `wasm`", cause);
  });
  try {
    const source = typeof located === "string" || located instanceof URL ? await fetch(located) : located;
    if (!(source instanceof Response))
      return source instanceof WebAssembly.Module ? source : await WebAssembly.compile(source);
    if (!source.ok) throw new Error(`HTTP status ${source.status}`);
    const canStream =
      source.headers.get("content-type") === "application/wasm" && typeof WebAssembly.compileStreaming === "function";
    return await (canStream ? WebAssembly.compileStreaming(source) : WebAssembly.compile(await source.arrayBuffer()));
  } catch (cause) {
    throw loadFailure(cause);
  }
}

function loadFailure(cause: unknown): OpenError {
  return [WebAssembly.CompileError, WebAssembly.LinkError, EvalError].some((kind) => cause instanceof kind)
    ? unavailable(
        "the page's policy lacks 'wasm-unsafe-eval', the file is the wrong one, or the browser is too old",
        cause,
      )
    : unavailable("the download failed, or `connect-src` in the page's policy forbids it", cause, true);
}

/** The part of Node's `process` that reads a file without an import, which bundlers would try to resolve. */
interface NodeProcess {
  getBuiltinModule(name: "node:fs/promises"): { readFile(file: URL): Promise<BufferSource> };
}

/** The module or its address. In Node a `file:` address is read here, because its `fetch` does not read files. */
async function locate(wasm: OpenOptions["wasm"]): Promise<NonNullable<OpenOptions["wasm"]>> {
  // Bundlers look for this literal form.
  const source = wasm ?? new URL("./conclave_web_client_bg.wasm", import.meta.url);
  const { process } = globalThis as { readonly process?: Partial<NodeProcess> };
  const isFile = source instanceof URL && source.protocol === "file:";
  return isFile ? (process?.getBuiltinModule?.("node:fs/promises").readFile(source) ?? source) : source;
}

function unavailable(why: string, cause?: unknown, retryable = false): OpenError {
  return new OpenError("module-unavailable", `the wasm module can not be loaded: ${why}`, { cause, retryable });
}
