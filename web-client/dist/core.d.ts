/** Starts the wasm module: one instance for a whole page or process (`loadCore`), or one for a single opening (`startCore`). */
import * as core from "./conclave_web_client.js";
import type { OpenOptions } from "./types.js";
/** The exports of one running instance of the wasm module. */
export type Core = Omit<typeof core, "createGlue">;
/**
 * Loads the wasm module, once for the page. Importing the package does not fetch it.
 *
 * @throws `OpenError` `module-unavailable`, retryable if the download failed. A later call tries again.
 */
export declare function loadCore(wasm: OpenOptions["wasm"]): Promise<Core>;
/** Like {@link loadCore}, but only downloads and compiles the module. Browsers do that off the page's thread. */
export declare function compileCore(wasm: OpenOptions["wasm"]): Promise<WebAssembly.Module>;
/**
 * Starts an instance that shares no memory and no queue of tasks with any other. It is freed with its last reference.
 *
 * @throws the errors of {@link loadCore}.
 */
export declare function startCore(wasm: OpenOptions["wasm"]): Promise<Core>;
