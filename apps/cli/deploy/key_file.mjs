// Reads and extends `registry-keys.json`, which records the Registry's public key for each deployment of a project. It
// is kept in version control, so that the key outlives the Worker.

/** @import { Settings } from "./settings.mjs" */
import fs from "node:fs";
import path from "node:path";
import { Failure } from "../shared/failure.mjs";
import { readJson, writeJson } from "../shared/files.mjs";
import { readText } from "../shared/text_file.mjs";

/** @typedef {{ account: string, worker: string, identifier: string, key: string }} Entry */

const KEY = /^urn:ietf:params:oauth:jwk-thumbprint:sha-256:[\w-]{43}$/;

/** Returns whether `value` is a thumbprint URI, the form in which a key is pinned. */
export const isKey = (/** @type {unknown} */ value) => typeof value === "string" && KEY.test(value);

/** Returns the path of the file, which is next to the wrangler configuration. */
export const keyFile = (/** @type {Settings} */ { file }) => path.join(path.dirname(file), "registry-keys.json");

/** Returns the key recorded for the deployment that `settings` describe, if any. */
export function recordedKey(/** @type {Settings} */ settings) {
  const own = identify(settings);
  return entriesWithSameIdentifier(settings).find(
    ({ account, worker }) => account === own.account && worker === own.worker,
  )?.key;
}

/** Returns the entries that have this deployment's identifier, under any account and Worker name. */
export function entriesWithSameIdentifier(/** @type {Settings} */ settings) {
  return readEntries(settings).filter(({ identifier }) => identifier === identify(settings).identifier);
}

/** Records `key` unless the deployment already has an entry, and returns whether it did. */
export function recordKey(/** @type {Settings} */ settings, /** @type {string} */ key) {
  if (recordedKey(settings) !== undefined) return false;
  writeJson(keyFile(settings), [...readEntries(settings), { ...identify(settings), key }]);
  return true;
}

function identify(/** @type {Settings} */ { account_id = "", name, vars }) {
  return { account: account_id, worker: name, identifier: String(vars.CONCLAVE_IDENTIFIER) };
}

/** @returns {Entry[]} */
function readEntries(/** @type {Settings} */ settings) {
  const file = keyFile(settings);
  const entries = fs.existsSync(file) ? readJson(file, readText(file)) : [];
  if (Array.isArray(entries) && entries.every(isEntry)) return entries;
  throw new Failure(
    `${file} must be a list of objects that each have an "account", a "worker", an "identifier" and a "key" that is a thumbprint URI; restore it from version control`,
  );
}

function isEntry(/** @type {Partial<Entry> | null} */ entry) {
  const names = [entry?.account, entry?.worker, entry?.identifier];
  return names.every((name) => typeof name === "string") && isKey(entry?.key);
}
