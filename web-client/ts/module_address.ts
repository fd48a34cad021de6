/** Where the wasm module is. This file lies beside it, so the address also holds in a bundle with the module beside that. */

// Bundlers look for this literal form.
export const moduleAddress = (): string => new URL("./conclave_web_client_bg.wasm", import.meta.url).href;
