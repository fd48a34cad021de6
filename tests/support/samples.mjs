// @ts-nocheck
// Finds the JavaScript and TypeScript blocks of the guides, and runs them. agents/samples.test.mjs is its main user.

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { transformSync } from "esbuild";
import { root } from "./project.mjs";

const SCRIPT_LANGUAGES = "jsx?|tsx?|m[jt]s|javascript|typescript";

/** The address that the guides give the backend when it runs alone. */
export const LOCAL_URL = "http://127.0.0.1:8787";

export const read = (file) => fs.readFileSync(path.join(root, file), "utf8");

/** A page's blocks, in order. `label` is the word after the language, as in "```ts worker/index.ts". */
export function readSamples(page, languages = SCRIPT_LANGUAGES) {
  const text = read(page);
  const fence = new RegExp(`^ *\`{3}(${languages})(?: (.+))?\\n([^]*?)^ *\`{3}$`, "gm");
  return Array.from(text.matchAll(fence), ({ 2: label, 3: code, index }) => {
    return { label, code, line: text.slice(0, index).split("\n").length };
  });
}

/** The code of the one block of a page that contains `words`. */
export function findSample(page, words) {
  const found = readSamples(page).filter(({ code }) => code.includes(words));
  assert.equal(found.length, 1, `${page} has one block with ${words}`);
  return found[0].code;
}

/** Starts a block as a program of its own on a `Machine`, with only its port changed. */
export function startProgram(machine, code) {
  const file = `${crypto.randomUUID()}.mjs`;
  machine.project.write(file, code.replace(LOCAL_URL, machine.url));
  return machine.spawn([process.execPath, file]);
}

/**
 * Runs a block in this process, with the names of `scope` around it. `load` returns the module for an import.
 * Resolves, when the block has ended, with a function that returns the value of a name that the block has declared.
 */
export function evaluate(code, scope, load) {
  const body = transformSync(code, { loader: "ts", tsconfigRaw: { compilerOptions: { verbatimModuleSyntax: true } } })
    .code.replace(/^import (\{[^}]*\}) from (".+");$/gm, "const $1 = await $load($2);")
    .concat("return (name) => eval(name);");
  const AsyncFunction = (async () => {}).constructor;
  return new AsyncFunction("$load", ...Object.keys(scope), `"use strict"; {${body}}`)(load, ...Object.values(scope));
}
