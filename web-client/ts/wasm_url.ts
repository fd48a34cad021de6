/**
 * Locates the package's wasm module at run time, even after a bundler has moved the scripts. This file sits next to the
 * module, so a URL relative to it stays valid as long as the two are copied together.
 */

// Bundlers look for this exact expression. Keep it in a function declaration: `@vercel/nft`, which selects the files
// for a Nuxt server, misses it in a concise arrow function.
function wasmUrlBesideScript(): string {
  return new URL("./conclave_web_client_bg.wasm", import.meta.url).href;
}

/**
 * The folder into which Vite's dev server (up to Vite 7) bundles a package's scripts. The package's other files stay
 * where they were installed.
 */
const VITE_CACHE = "/node_modules/.vite/deps/";

export const isInViteCache = (): boolean => wasmUrlBesideScript().includes(VITE_CACHE);

export const wasmModuleUrl = (): string =>
  wasmUrlBesideScript().replace(VITE_CACHE, "/node_modules/@conclave/client/dist/");
