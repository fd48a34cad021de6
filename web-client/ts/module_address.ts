/** Where the wasm module is. This file lies beside it, so the address also holds in a bundle with the module beside that. */

// Bundlers look for this literal form.
const besideScript = (): string => new URL("./conclave_web_client_bg.wasm", import.meta.url).href;

/** Up to Vite 7, the dev server bundles a package's scripts into this folder, and leaves its other files where they are installed. */
const VITE_CACHE = "/node_modules/.vite/deps/";

export const isInViteCache = (): boolean => besideScript().includes(VITE_CACHE);

export const moduleAddress = (): string => besideScript().replace(VITE_CACHE, "/node_modules/@conclave/client/dist/");
