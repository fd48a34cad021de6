// Extracts the supported versions and configuration from the package's README, so that the tests check the same values
// that users see there.

import assert from "node:assert/strict";
import fs from "node:fs";

const readme = fs.readFileSync(new URL("../../web-client/README.md", import.meta.url), "utf8");

/** @param {RegExp} pattern */
function find(pattern) {
  const match = pattern.exec(readme);
  assert.ok(match, `the package's README has no line like ${pattern}`);
  return match[1];
}

/**
 * Returns the oldest version of `name` that the README lists as supported. `name` is "TypeScript", "Node", a bundler or
 * a browser.
 * @param {string} name
 */
export const oldestVersion = (name) => find(new RegExp(String.raw`^\| ${name} \| ([\d.]+) \|$`, "m"));

/**
 * Returns the README's Content Security Policy for the deployment at `url`. The policy blocks every source that the
 * README does not list.
 * @param {string} url
 */
export function contentSecurityPolicy(url) {
  const sources = find(/^Content-Security-Policy: (.+)$/m)
    .replace("https://conclave.example", url)
    .replace("wss://conclave.example", url.replace("http", "ws"));
  return `default-src 'none'; ${sources}`;
}

/** The `vite.config` line that the README recommends when Vite's dev server cannot find the wasm module. */
export const VITE_LINE = find(/`(optimizeDeps: .+?)`/);
