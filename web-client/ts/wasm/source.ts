/**
 * Bundlers and runtimes put the wasm module in different places, and a missing module is hard to diagnose. This finds and compiles it,
 * and every failure names the address that was tried. Start at `compileModule`.
 */
import { moduleAddress } from "../module_address.js";
import { ConclaveError } from "../rules/errors.js";
import { describeError, printableAddress } from "../rules/util/foreign_error.js";
import { isError, isModule, isResponse, isUrl } from "../rules/util/kinds.js";

/**
 * Where the wasm module is: its address, a response with it, its bytes, or the compiled module.
 * @inline
 */
export type WasmSource = URL | string | Response | BufferSource | WebAssembly.Module;

/** The module's name in the package's `exports`. */
const EXPORTED = "@conclave/client/conclave_web_client_bg.wasm";
const ADVICE = `Copy ${EXPORTED} to that place, or pass its address or its bytes as the option \`wasm\``;
const SERVER_ADVICE = `${ADVICE}. If this is Vite's dev server, just add \`optimizeDeps: { exclude: ["@conclave/client"] }\` to vite.config`;

/** The first bytes of every module. They are also the smallest valid module. */
const PREAMBLE = [0, 0x61, 0x73, 0x6d, 1, 0, 0, 0];

/** The parts of Node that read a file. They are not imported, because bundlers would try to resolve them. */
interface NodeProcess {
  readonly argv: readonly string[];
  getBuiltinModule(name: "node:fs/promises"): { readFile(file: string): Promise<BufferSource> };
  getBuiltinModule(name: "node:url"): { fileURLToPath(url: string): string };
  getBuiltinModule(name: "node:module"): { createRequire(from: string): { resolve(name: string): string } };
}

/** @throws {@link ConclaveError} `module-unavailable`, retryable if a download failed. */
export async function compileModule(wasm: WasmSource | undefined): Promise<WebAssembly.Module> {
  if (typeof WebAssembly === "undefined") throw unavailable("WebAssembly is missing or switched off here");
  if (wasm === undefined) return fromDefaultPlace();
  if (typeof wasm === "string" || isUrl(wasm)) return fromAddress(String(wasm));
  if (isResponse(wasm)) return fromResponse(wasm, "the response in the option `wasm`");
  return isModule(wasm) ? wasm : fromBytes(wasm as BufferSource, "the option `wasm`");
}

/** The error for a module that compiles, but does not fit the package's scripts. */
export function mismatch(cause: unknown): ConclaveError {
  return unavailable(`it does not start (${describeError(cause)}). Use the file ${EXPORTED} of this release`, cause);
}

async function fromDefaultPlace(): Promise<WebAssembly.Module> {
  try {
    return await fromAddress(defaultAddress());
  } catch (failure) {
    // A bundle for a server leaves the file behind, but the package is usually still installed beside the program.
    const installed = installedFile();
    if (installed === undefined) throw failure;
    return fromAddress(installed);
  }
}

function defaultAddress(): string {
  try {
    return moduleAddress();
  } catch (cause) {
    const advice = `Pass the address or the bytes of ${EXPORTED} as the option \`wasm\``;
    throw unavailable(`this bundle has no \`import.meta.url\` to find it by. ${advice}`, cause);
  }
}

function nodeProcess(): NodeProcess | undefined {
  const { process } = globalThis as { readonly process?: Partial<NodeProcess> };
  return process?.getBuiltinModule === undefined ? undefined : (process as NodeProcess);
}

/** The module's file, if the program's main script can import the package. */
function installedFile(): string | undefined {
  const node = nodeProcess();
  try {
    return node?.getBuiltinModule("node:module").createRequire(String(node.argv[1])).resolve(EXPORTED);
  } catch {
    // Expected: MODULE_NOT_FOUND, in a bundle.
    return undefined;
  }
}

async function fromAddress(address: string): Promise<WebAssembly.Module> {
  const node = nodeProcess();
  const isFileUrl = address.startsWith("file:");
  // A Windows path begins like a scheme of one letter.
  const isPath = !/^[a-z][\w+.-]+:/i.test(address);
  if (node === undefined || !(isFileUrl || isPath)) return download(address);
  let bytes: BufferSource;
  try {
    const file = isFileUrl ? node.getBuiltinModule("node:url").fileURLToPath(address) : address;
    bytes = await node.getBuiltinModule("node:fs/promises").readFile(file);
  } catch (cause) {
    // A window of Electron has Node too, and there a path may be relative to the page.
    if (isPath && "location" in globalThis && "document" in globalThis) return download(address);
    throw unavailable(`${address} can not be read (${describeError(cause)}). ${ADVICE}`, cause);
  }
  return fromBytes(bytes, address);
}

async function download(address: string): Promise<WebAssembly.Module> {
  const response = await fetch(address).catch((cause: unknown) => {
    throw downloadFailure(printableAddress(address), cause);
  });
  return fromResponse(response, printableAddress(response.url || address));
}

async function fromResponse(response: Response, place: string): Promise<WebAssembly.Module> {
  const { ok, status, headers } = response;
  if (!ok)
    throw unavailable(
      `${place} has HTTP status ${status}. ${SERVER_ADVICE}`,
      undefined,
      status === 429 || status >= 500,
    );
  // Only browsers gain by streaming, and Node refuses a `Response` that is not its own.
  if (headers.get("content-type") === "application/wasm" && "compileStreaming" in WebAssembly && !nodeProcess()) {
    return WebAssembly.compileStreaming(response).catch(async (cause: unknown) => {
      const wasCompiling = (isError(cause) && cause.name === "CompileError") || (await isForbidden());
      throw wasCompiling ? await compileFailure(place, cause) : downloadFailure(place, cause);
    });
  }
  const bytes = await response.arrayBuffer().catch((cause: unknown) => {
    throw downloadFailure(place, cause);
  });
  // Many servers answer a missing file with the app's own page.
  if (!PREAMBLE.every((byte, at) => new Uint8Array(bytes)[at] === byte))
    throw unavailable(
      `${place} is not WebAssembly, but ${headers.get("content-type") ?? "something else"}. ${SERVER_ADVICE}`,
    );
  return fromBytes(bytes, place);
}

function fromBytes(bytes: BufferSource, place: string): Promise<WebAssembly.Module> {
  return WebAssembly.compile(bytes).catch(async (cause: unknown) => {
    throw await compileFailure(place, cause);
  });
}

/** Whether even the smallest module is refused. Browsers report a policy and a wrong file with the same error. */
function isForbidden(): Promise<boolean> {
  return WebAssembly.compile(Uint8Array.from(PREAMBLE)).then(
    () => false,
    // Expected: the CompileError of a security policy, which is the answer.
    () => true,
  );
}

async function compileFailure(place: string, cause: unknown): Promise<ConclaveError> {
  if (await isForbidden()) return unavailable("the page's policy lacks 'wasm-unsafe-eval' in `script-src`", cause);
  const problem = `${place} does not compile (${describeError(cause)}): it is another file, or the runtime is too old`;
  return unavailable(`${problem}. ${ADVICE}`, cause);
}

function downloadFailure(place: string, cause: unknown): ConclaveError {
  const advice = "The option `wasm` selects another address";
  return unavailable(`the download of ${place} failed: ${describeError(cause)}. ${advice}`, cause, true);
}

function unavailable(why: string, cause?: unknown, retryable = false): ConclaveError {
  return new ConclaveError("module-unavailable", `the wasm module can not be loaded: ${why}`, { cause, retryable });
}
