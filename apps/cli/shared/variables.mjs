// The few facts about the backend's variables that the commands need. Validation is left to the Worker: see
// `variable_check.mjs`.

import fs from "node:fs";
import dotenv from "dotenv";
import { Failure } from "./failure.mjs";
import { readText } from "./text_file.mjs";

/** The file that holds the user's variables and secrets as `NAME=VALUE` lines. `wrangler dev` reads the same file. */
export const VARIABLES_FILE = ".dev.vars";

/** Returns the variables in `.dev.vars`, or an empty object if the file does not exist. */
export function readVariablesFile() {
  // Use wrangler's parser. Node's `parseEnv` loses the variable on the next line after a stray space.
  const variables = fs.existsSync(VARIABLES_FILE) ? dotenv.parse(readText(VARIABLES_FILE)) : {};
  const miscased = Object.keys(variables).find((name) => /^conclave_/i.test(name) && !name.startsWith("CONCLAVE_"));
  if (miscased !== undefined)
    throw new Failure(`${miscased} in ${VARIABLES_FILE} would be ignored; write its name in capitals`);
  return variables;
}

/**
 * Matches the names of secret variables, whose values must never be written to a file that others can read. A test
 * checks this pattern against the guide.
 */
export const SECRET_NAME = /^CONCLAVE_(AUTH_API_KEY_.*|.*_(TOKEN|SEED|RPC_URL))$/;

/** Returns whether a boolean variable is on. Accepts both `true` and `"true"`. */
export const isOn = (/** @type {unknown} */ value) => String(value) === "true";

/**
 * Returns whether a deployment with these variables serves requests at a public address, which it does only if it
 * requires credentials or allows anonymous callers.
 */
export const servesPublicAddress = (/** @type {Record<string, unknown>} */ variables) =>
  isOn(variables.CONCLAVE_ALLOW_ANONYMOUS) || isOn(variables.CONCLAVE_AUTH_ENABLED);
