/** Finds and compiles the wasm module. Every failure names the address that was tried. Start at `compileModule`. */
import { OpenError } from "./errors.js";
import type { OpenOptions } from "./types.js";
/** @throws {@link OpenError} `module-unavailable`, retryable if a download failed. */
export declare function compileModule(wasm: OpenOptions["wasm"]): Promise<WebAssembly.Module>;
/** The error for a module that compiles, but does not fit the package's scripts. */
export declare function mismatch(cause: unknown): OpenError;
