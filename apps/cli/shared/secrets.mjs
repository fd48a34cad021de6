// Stores the secrets that `dev` and `deploy` generate, together with the origins of the deployment that they belong to.

import { randomBytes } from "node:crypto";
import fs from "node:fs";
import path from "node:path";
import { cleartextProblem } from "./cleartext.mjs";
import { Failure } from "./failure.mjs";
import { PRIVATE_FOLDER, createPrivateFolder, readJson, writeJson, writePrivately } from "./files.mjs";
import { readText } from "./text_file.mjs";
import { VARIABLES_FILE, readVariablesFile } from "./variables.mjs";

/**
 * @typedef {{ origins: string[], secrets: Record<string, string>, owner?: string }} SavedSecrets A deployment's saved
 *   secrets. `owner` combines the Cloudflare account id and the deployment's identifier.
 */

const FOLDER = path.join(PRIVATE_FOLDER, "secrets");
const OPERATOR_TOKEN = "CONCLAVE_OPERATOR_TOKEN";

/**
 * The error message for a rejected operator token, which may have been read from a file. Prefix it with the server's
 * address.
 */
export const REJECTS_TOKEN = `rejected the token; set the environment variable ${OPERATOR_TOKEN} to the deployment's secret of that name`;

/** Generates a random 256-bit secret. */
export const newSecret = () => randomBytes(32).toString("base64url");

/** Returns the path of the file that stores the secrets of the deployment `name`. */
export const secretsFile = (/** @type {string} */ name) => path.join(FOLDER, `${name}.json`);

/** @returns {SavedSecrets} The saved secrets of the deployment `name`, or an empty record if there are none. */
export function readSecrets(/** @type {string} */ name) {
  const file = secretsFile(name);
  return fs.existsSync(file) ? readJson(file, readText(file)) : { origins: [], secrets: {} };
}

/** Saves the secrets of the deployment `name`, replacing any saved earlier. */
export function saveSecrets(/** @type {string} */ name, /** @type {SavedSecrets} */ saved) {
  createPrivateFolder(path.basename(FOLDER));
  writeJson(secretsFile(name), saved, writePrivately);
}

/**
 * Returns the secret `name` saved for the origin of `url`, if any. Matching on the origin keeps a secret from being
 * sent to a mistyped address.
 */
export function secretFor(/** @type {string} */ url, /** @type {string} */ name) {
  if (!URL.canParse(url)) return undefined;
  return findDeploymentsWithSecret(name).find(({ origins }) => origins.includes(new URL(url).origin))?.secrets[name];
}

/**
 * Returns the operator token saved in this project for `url`, if any. The token in `.dev.vars` is only used for local
 * addresses.
 */
export function operatorTokenFor(/** @type {string} */ url) {
  return secretFor(url, OPERATOR_TOKEN) ?? (isLocal(url) ? readVariablesFile()[OPERATOR_TOKEN] : undefined);
}

function isLocal(/** @type {string} */ url) {
  return url.startsWith("http:") && URL.canParse(url) && cleartextProblem(new URL(url)) === undefined;
}

/**
 * Returns the trimmed operator token. Throws if it is missing or not valid in an HTTP header, listing the addresses for
 * which this project has a saved token.
 */
export function requireOperatorToken(/** @type {string} */ url, /** @type {string | undefined} */ given) {
  const token = given?.trim() ?? "";
  if (/^[!-~]+$/.test(token)) return token;
  const others = findDeploymentsWithSecret(OPERATOR_TOKEN)
    .flatMap(({ origins }) => origins)
    .map((origin) => `\nThis folder has the token for --url ${origin}`)
    .join("");
  const local = isLocal(url)
    ? `\nIf this server has no token yet, add ${OPERATOR_TOKEN} to ${VARIABLES_FILE}, with at least 32 characters, and restart it`
    : "";
  throw new Failure(
    `no token for ${url}: check the address, or set the environment variable ${OPERATOR_TOKEN}${others || local}`,
  );
}

function findDeploymentsWithSecret(/** @type {string} */ name) {
  const files = fs.existsSync(FOLDER) ? fs.readdirSync(FOLDER) : [];
  return files.map((file) => readSecrets(path.basename(file, ".json"))).filter(({ secrets }) => secrets[name]);
}
