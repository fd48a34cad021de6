// @ts-nocheck
// Extracts and runs the JavaScript and TypeScript code blocks in the guides. Used mainly by agents/samples.test.mjs.

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { transformSync } from "esbuild";
import { root } from "./project.mjs";

const SCRIPT_LANGUAGES = "jsx?|tsx?|m[jt]s|javascript|typescript";

/** The URL that the guides use for a standalone local backend. */
export const LOCAL_URL = "http://127.0.0.1:8787";

export const read = (file) => fs.readFileSync(path.join(root, file), "utf8");

/** Returns a page's code blocks in order. `label` is the text after the language, as in "```ts worker/index.ts". */
export function readSamples(page, languages = SCRIPT_LANGUAGES) {
  const text = read(page);
  const fence = new RegExp(`^ *\`{3}(${languages})(?: (.+))?\\n([^]*?)^ *\`{3}$`, "gm");
  return Array.from(text.matchAll(fence), ({ 2: label, 3: code, index }) => {
    return { label, code, line: text.slice(0, index).split("\n").length };
  });
}

/** Returns the code block in `page` that contains `words`, and asserts that there is exactly one. */
export function findSample(page, words) {
  const found = readSamples(page).filter(({ code }) => code.includes(words));
  assert.equal(found.length, 1, `${page} has one block with ${words}`);
  return found[0].code;
}

/** Starts a code block as a separate process on a `Machine`, with only the backend's port changed. */
export function startProgram(machine, code) {
  const file = `${crypto.randomUUID()}.mjs`;
  machine.project.write(file, code.replace(LOCAL_URL, machine.url));
  return machine.spawn([process.execPath, file]);
}

/**
 * Runs a code block in this process, with the properties of `scope` available as variables. `load` resolves the block's
 * imports. When the block finishes, resolves to a function that looks up a variable that the block declared.
 */
export function evaluate(code, scope, load) {
  const body = transformSync(code, { loader: "ts", tsconfigRaw: { compilerOptions: { verbatimModuleSyntax: true } } })
    .code.replace(/^import (\{[^}]*\}) from (".+");$/gm, "const $1 = await $load($2);")
    .concat("return (name) => eval(name);");
  const AsyncFunction = (async () => {}).constructor;
  return new AsyncFunction("$load", ...Object.keys(scope), `"use strict"; {${body}}`)(load, ...Object.values(scope));
}
