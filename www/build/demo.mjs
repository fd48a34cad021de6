// Builds the demo page and the scripts that it loads on demand.

import { buildPage, bundle } from "./page.mjs";

/** @param {string} site */
export async function buildDemo(site) {
  await buildPage(site, "demo");
  await bundle(site, "demo", ["playground/worker.ts", "forger/main.ts"]);
}
