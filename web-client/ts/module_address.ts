/**
 * The package must find its wasm module at run time, also after a bundler has moved the scripts. This file lies beside the module, so an
 * address relative to this file is right wherever the two are copied together.
 */

// Bundlers look for this literal form. `@vercel/nft`, which chooses the files of a Nuxt server, overlooks it in a short arrow function.
function besideScript(): string {
  return new URL("./conclave_web_client_bg.wasm", import.meta.url).href;
}

/** Up to Vite 7, the dev server bundles a package's scripts into this folder, and leaves its other files where they are installed. */
const VITE_CACHE = "/node_modules/.vite/deps/";

export const isInViteCache = (): boolean => besideScript().includes(VITE_CACHE);

export const moduleAddress = (): string => besideScript().replace(VITE_CACHE, "/node_modules/@conclave/client/dist/");
