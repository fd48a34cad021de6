/**
 * Finds and compiles the wasm module. Bundlers and runtimes put it in different places, and a missing module is hard to
 * diagnose, so every error names the location that was tried. Start at `compileModule`.
 */
import { wasmModuleUrl } from "../wasm_url.js";
import { ConclaveError } from "../rules/errors.js";
import { describeError, printableAddress } from "../rules/util/foreign_error.js";
import { isError, isWasmModule, isResponse, isUrl } from "../rules/util/type_guards.js";

/**
 * A source for the wasm module: its URL or path, a response that contains it, its bytes, or the compiled module.
 * @inline
 */
export type WasmSource = URL | string | Response | BufferSource | WebAssembly.Module;

/** The wasm module's specifier in the package's `exports`. */
const EXPORTED = "@conclave/client/conclave_web_client_bg.wasm";
const ADVICE = `Copy ${EXPORTED} to that location, or pass its URL or bytes as the \`wasm\` option`;
const SERVER_ADVICE = `${ADVICE}. If this is Vite's dev server, just add \`optimizeDeps: { exclude: ["@conclave/client"] }\` to vite.config`;

/** The magic number and version that start every wasm module. On their own, they form the smallest valid module. */
const PREAMBLE = [0, 0x61, 0x73, 0x6d, 1, 0, 0, 0];

/**
 * The Node APIs needed to read a file. They are accessed through `process` because bundlers would try to resolve an
 * import.
 */
interface NodeProcess {
  readonly argv: readonly string[];
  getBuiltinModule(name: "node:fs/promises"): { readFile(file: string): Promise<BufferSource> };
  getBuiltinModule(name: "node:url"): { fileURLToPath(url: string): string };
  getBuiltinModule(name: "node:module"): { createRequire(from: string): { resolve(name: string): string } };
}

/**
 * Compiles the wasm module from `wasm`, or from its default location if that is `undefined`.
 *
 * @throws {@link ConclaveError} `module-unavailable`, retryable if a download failed.
 */
export async function compileModule(wasm: WasmSource | undefined): Promise<WebAssembly.Module> {
  if (typeof WebAssembly === "undefined") throw wasmUnavailableError("WebAssembly is unavailable or disabled");
  if (wasm === undefined) return compileFromDefaultLocation();
  if (typeof wasm === "string" || isUrl(wasm)) return compileFromUrlOrPath(String(wasm));
  if (isResponse(wasm)) return compileFromResponse(wasm, "the response in the `wasm` option");
  return isWasmModule(wasm) ? wasm : compileFromBytes(wasm as BufferSource, "the `wasm` option");
}

/** Creates the error for a wasm module that compiles but does not match this release's JavaScript. */
export function versionMismatchError(cause: unknown): ConclaveError {
  return wasmUnavailableError(
    `it failed to start (${describeError(cause)}). Use the ${EXPORTED} from this release`,
    cause,
  );
}

async function compileFromDefaultLocation(): Promise<WebAssembly.Module> {
  try {
    return await compileFromUrlOrPath(defaultWasmUrl());
  } catch (failure) {
    // Server bundles omit the wasm file, but the package is usually still installed next to the program.
    const installed = installedWasmPath();
    if (installed === undefined) throw failure;
    return compileFromUrlOrPath(installed);
  }
}

function defaultWasmUrl(): string {
  try {
    return wasmModuleUrl();
  } catch (cause) {
    const advice = `Pass the URL or bytes of ${EXPORTED} as the \`wasm\` option`;
    throw wasmUnavailableError(`this bundle has no \`import.meta.url\` to locate it. ${advice}`, cause);
  }
}

function nodeProcess(): NodeProcess | undefined {
  const { process } = globalThis as { readonly process?: Partial<NodeProcess> };
  return process?.getBuiltinModule === undefined ? undefined : (process as NodeProcess);
}

/** Returns the path of the wasm file in the installed package, if it can be resolved from the program's main script. */
function installedWasmPath(): string | undefined {
  const node = nodeProcess();
  try {
    return node?.getBuiltinModule("node:module").createRequire(String(node.argv[1])).resolve(EXPORTED);
  } catch {
    // Expected: `resolve` throws MODULE_NOT_FOUND if the program is a bundle without the package installed beside it.
    return undefined;
  }
}

async function compileFromUrlOrPath(address: string): Promise<WebAssembly.Module> {
  const node = nodeProcess();
  const isFileUrl = address.startsWith("file:");
  // Require a scheme of at least two characters, because a Windows drive letter looks like a one-letter scheme.
  const isPath = !/^[a-z][\w+.-]+:/i.test(address);
  if (node === undefined || !(isFileUrl || isPath)) return downloadAndCompile(address);
  let bytes: BufferSource;
  try {
    const file = isFileUrl ? node.getBuiltinModule("node:url").fileURLToPath(address) : address;
    bytes = await node.getBuiltinModule("node:fs/promises").readFile(file);
  } catch (cause) {
    // An Electron window also has Node, but there the path may be relative to the page.
    if (isPath && "location" in globalThis && "document" in globalThis) return downloadAndCompile(address);
    throw wasmUnavailableError(`${address} cannot be read (${describeError(cause)}). ${ADVICE}`, cause);
  }
  return compileFromBytes(bytes, address);
}

async function downloadAndCompile(address: string): Promise<WebAssembly.Module> {
  const response = await fetch(address).catch((cause: unknown) => {
    throw downloadFailure(printableAddress(address), cause);
  });
  return compileFromResponse(response, printableAddress(response.url || address));
}

async function compileFromResponse(response: Response, place: string): Promise<WebAssembly.Module> {
  const { ok, status, headers } = response;
  if (!ok)
    throw wasmUnavailableError(
      `${place} has HTTP status ${status}. ${SERVER_ADVICE}`,
      undefined,
      status === 429 || status >= 500,
    );
  // Only browsers benefit from streaming compilation, and Node rejects a `Response` from another implementation.
  if (headers.get("content-type") === "application/wasm" && "compileStreaming" in WebAssembly && !nodeProcess()) {
    return WebAssembly.compileStreaming(response).catch(async (cause: unknown) => {
      const wasCompiling = (isError(cause) && cause.name === "CompileError") || (await isWasmForbidden());
      throw wasCompiling ? await compileFailure(place, cause) : downloadFailure(place, cause);
    });
  }
  const bytes = await response.arrayBuffer().catch((cause: unknown) => {
    throw downloadFailure(place, cause);
  });
  // Many servers respond to a request for a missing file with the app's HTML page.
  if (!PREAMBLE.every((byte, at) => new Uint8Array(bytes)[at] === byte))
    throw wasmUnavailableError(
      `${place} is not WebAssembly, but ${headers.get("content-type") ?? "something else"}. ${SERVER_ADVICE}`,
    );
  return compileFromBytes(bytes, place);
}

function compileFromBytes(bytes: BufferSource, place: string): Promise<WebAssembly.Module> {
  return WebAssembly.compile(bytes).catch(async (cause: unknown) => {
    throw await compileFailure(place, cause);
  });
}

/**
 * Returns whether a security policy forbids compiling wasm, by trying the smallest valid module. Browsers report a
 * policy violation and an invalid file with the same error.
 */
function isWasmForbidden(): Promise<boolean> {
  return WebAssembly.compile(Uint8Array.from(PREAMBLE)).then(
    () => false,
    // Expected: compiling this valid module throws a CompileError if the security policy forbids wasm, which is the
    // result being tested for.
    () => true,
  );
}

async function compileFailure(place: string, cause: unknown): Promise<ConclaveError> {
  if (await isWasmForbidden())
    return wasmUnavailableError("the page's security policy needs 'wasm-unsafe-eval' in `script-src`", cause);
  const problem = `${place} does not compile (${describeError(cause)}): it is the wrong file, or the runtime is too old`;
  return wasmUnavailableError(`${problem}. ${ADVICE}`, cause);
}

function downloadFailure(place: string, cause: unknown): ConclaveError {
  const advice = "Use the `wasm` option to load it from another URL";
  return wasmUnavailableError(`the download of ${place} failed: ${describeError(cause)}. ${advice}`, cause, true);
}

function wasmUnavailableError(why: string, cause?: unknown, retryable = false): ConclaveError {
  return new ConclaveError("module-unavailable", `the wasm module cannot be loaded: ${why}`, { cause, retryable });
}
