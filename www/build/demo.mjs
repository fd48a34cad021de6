// Builds the demo's page, and the scripts that it loads later.

import { buildPage, bundle } from "./page.mjs";

/** @param {string} site */
export async function buildDemo(site) {
  await buildPage(site, "demo");
  await bundle(site, "demo", ["playground/worker.ts", "forger/main.ts"]);
}
