// What the commands must know about the backend's variables. The Worker knows the rest: see `variable_check.mjs`.

import fs from "node:fs";
import { parseEnv } from "node:util";

/** The user's variables and secrets, as lines of `NAME=VALUE`. `wrangler dev` reads the same file. */
export const VARIABLES_FILE = ".dev.vars";

/** The variables of `.dev.vars`, if it exists. */
export const variablesOfFile = () =>
  fs.existsSync(VARIABLES_FILE) ? parseEnv(fs.readFileSync(VARIABLES_FILE, "utf8")) : {};

/** The variables whose values must never be written to a file that others can read. A test compares them with the guide. */
export const SECRET_NAME = /^CONCLAVE_(AUTH_API_KEY_.*|.*_(TOKEN|SEED|RPC_URL))$/;

/** Whether a boolean variable is set. It can be written with or without quotes. */
export const isOn = (/** @type {unknown} */ value) => String(value) === "true";

/** Whether a deployment with these variables answers at a public address. It must ask for credentials, or be open. */
export const servesPublicAddress = (/** @type {Record<string, unknown>} */ variables) =>
  isOn(variables.CONCLAVE_OPEN) || isOn(variables.CONCLAVE_AUTH_ENABLED);
