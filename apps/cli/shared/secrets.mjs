// Keeps the secrets that `dev` and `deploy` make, each with the addresses of its deployment.

import { randomBytes } from "node:crypto";
import fs from "node:fs";
import path from "node:path";
import { PRIVATE_FOLDER, privateFolder, readJson, writeJson, writePrivately } from "./files.mjs";

/** @typedef {{ origins: string[], secrets: Record<string, string>, owner?: string }} Kept `owner` is the account and the identifier. */

const FOLDER = path.join(PRIVATE_FOLDER, "secrets");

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

/** The operator's token for an address, if it is kept in this folder. */
export const operatorTokenFor = (/** @type {string} */ url) => secretFor(url, "CONCLAVE_OPERATOR_TOKEN");

/** The addresses whose operator token is kept in this folder. */
export const originsWithToken = () => keptWith("CONCLAVE_OPERATOR_TOKEN").flatMap(({ origins }) => origins);

function keptWith(/** @type {string} */ name) {
  const files = fs.existsSync(FOLDER) ? fs.readdirSync(FOLDER) : [];
  return files.map((file) => readSecrets(path.basename(file, ".json"))).filter(({ secrets }) => secrets[name]);
}
