// Reads the promises of the package's README, so that the tests check the text that users read.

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
 * The oldest supported version of "TypeScript", "Node", a bundler or a browser.
 * @param {string} name
 */
export const oldestVersion = (name) => find(new RegExp(String.raw`^\| ${name} \| ([\d.]+) \|$`, "m"));

/**
 * The README's Content Security Policy for the deployment at `url`. It forbids everything that the README does not
 * name.
 * @param {string} url
 */
export function contentSecurityPolicy(url) {
  const sources = find(/^Content-Security-Policy: (.+)$/m)
    .replace("https://conclave.example", url)
    .replace("wss://conclave.example", url.replace("http", "ws"));
  return `default-src 'none'; ${sources}`;
}

/** The line of `vite.config` for the apps in which Vite's dev server does not find the wasm module. */
export const VITE_LINE = find(/`(optimizeDeps: .+?)`/);
