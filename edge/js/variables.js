// @ts-check
// Reads the Worker's variables, and detects when they change. Every request needs the comparison, so it runs here
// instead of copying each variable into WebAssembly.

/** @typedef {[name: string, text: string | undefined][]} Variables */

/** The prefix of every Conclave variable. Must match `PREFIX` in crates/operations/src/configuration/mod.rs. */
const PREFIX = "CONCLAVE_";

/**
 * Converts a variable to text. This includes numbers and booleans, which wrangler passes as such if they are unquoted.
 * Returns `undefined` for any other value.
 */
function toText(/** @type {unknown} */ value) {
  if (typeof value === "string") return value;
  return typeof value === "number" || typeof value === "boolean" ? JSON.stringify(value) : undefined;
}

/**
 * Returns a copy of Conclave's variables in `env`.
 * @param {Record<string, unknown>} env @returns {Variables}
 */
export function readVariables(env) {
  return Object.keys(env)
    .filter((name) => name.startsWith(PREFIX))
    .map((name) => [name, toText(env[name])]);
}

/**
 * Returns whether two results of `readVariables` have the same names and values in the same order.
 * @param {Variables} one @param {Variables} other
 */
export function areSameVariables(one, other) {
  return one.length === other.length && one.every(([name, text], at) => name === other[at][0] && text === other[at][1]);
}
