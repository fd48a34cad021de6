// Keeps the secrets that `dev` and `deploy` make, each with the addresses of its deployment.

import { randomBytes } from "node:crypto";
import fs from "node:fs";
import path from "node:path";
import { cleartextProblem } from "./cleartext.mjs";
import { Failure } from "./failure.mjs";
import { PRIVATE_FOLDER, privateFolder, readJson, writeJson, writePrivately } from "./files.mjs";
import { variablesOfFile } from "./variables.mjs";

/** @typedef {{ origins: string[], secrets: Record<string, string>, owner?: string }} Kept `owner` is the account and the identifier. */

const FOLDER = path.join(PRIVATE_FOLDER, "secrets");
const OPERATOR_TOKEN = "CONCLAVE_OPERATOR_TOKEN";

/** The error text for a rejected operator's token, which may have come from a file. Put the address before it. */
export const REJECTS_TOKEN = `rejects the token; set the environment variable ${OPERATOR_TOKEN} to the deployment's secret of that name`;

/** A new secret of 256 bits. */
export const newSecret = () => randomBytes(32).toString("base64url");

/** The file that has the secrets of a deployment. */
export const secretsFile = (/** @type {string} */ name) => path.join(FOLDER, `${name}.json`);

/** @returns {Kept} What is kept for a deployment, which may be nothing. */
export function readSecrets(/** @type {string} */ name) {
  return fs.existsSync(secretsFile(name)) ? readJson(secretsFile(name)) : { origins: [], secrets: {} };
}

/** Replaces what is kept for a deployment. */
export function keepSecrets(/** @type {string} */ name, /** @type {Kept} */ kept) {
  privateFolder(path.basename(FOLDER));
  writeJson(secretsFile(name), kept, writePrivately);
}

/** Finds a secret by the address, so that a mistyped address never receives it. */
export function secretFor(/** @type {string} */ url, /** @type {string} */ name) {
  if (!URL.canParse(url)) return undefined;
  return keptWith(name).find(({ origins }) => origins.includes(new URL(url).origin))?.secrets[name];
}

/** The operator's token for an address, if it is kept in this folder. The one in `.dev.vars` goes only to this machine. */
export function operatorTokenFor(/** @type {string} */ url) {
  const isLocal = url.startsWith("http:") && URL.canParse(url) && cleartextProblem(new URL(url)) === undefined;
  return secretFor(url, OPERATOR_TOKEN) ?? (isLocal ? variablesOfFile()[OPERATOR_TOKEN] : undefined);
}

/** Returns a token that fits into a header. Otherwise fails, and names the addresses whose token is kept in this folder. */
export function requireOperatorToken(/** @type {string} */ url, /** @type {string | undefined} */ given) {
  const token = given?.trim() ?? "";
  if (/^[!-~]+$/.test(token)) return token;
  const others = keptWith(OPERATOR_TOKEN)
    .flatMap(({ origins }) => origins)
    .map((origin) => `\nThis folder has the token for --url ${origin}`)
    .join("");
  throw new Failure(
    `no token for ${url}: check the address, or set the environment variable ${OPERATOR_TOKEN}${others}`,
  );
}

function keptWith(/** @type {string} */ name) {
  const files = fs.existsSync(FOLDER) ? fs.readdirSync(FOLDER) : [];
  return files.map((file) => readSecrets(path.basename(file, ".json"))).filter(({ secrets }) => secrets[name]);
}
