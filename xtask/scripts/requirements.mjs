// `cargo xtask requirements [PREFIX…] [--missing]`: lists every requirement with the tests that claim it. It fails if a
// requirement has no test, or if a test claims an id that tests/requirements.toml does not list.

import fs from "node:fs";
import path from "node:path";
import { parseArgs } from "node:util";
import { scan } from "./claims.mjs";
import { differences, listedIn } from "./list.mjs";

const ROOT = path.join(import.meta.dirname, "../..");
const LIST_FILE = "tests/requirements.toml";
const SOURCES = ["apps", "crates", "edge", "proto", "tests", "web-client", "www"];
const BUILT_FOLDERS = new Set(["target", "node_modules", ".wrangler", "dist", "pkg"]);

/** The specification's tables, by the prefix of their ids. They are checked only if they lie next to the checkout. */
const TABLES = { "API-": "../shared/requirements/backend-api.tsv", "CONV-": "../shared/requirements/conversation.tsv" };

/** @param {string} file */
const read = (file) => fs.readFileSync(path.join(ROOT, file), "utf8");

/**
 * @param {string} folder
 * @returns {string[]}
 */
function sourcesIn(folder) {
  return fs.readdirSync(path.join(ROOT, folder), { withFileTypes: true }).flatMap((entry) => {
    const file = `${folder}/${entry.name}`;
    if (entry.isDirectory()) return BUILT_FOLDERS.has(entry.name) ? [] : sourcesIn(file);
    return /\.(rs|m?[jt]s|tsx)$/.test(file) ? [file] : [];
  });
}

function readList() {
  try {
    return listedIn(read(LIST_FILE));
  } catch (error) {
    return fail(`${LIST_FILE}: ${/** @type {Error} */ (error).message}`);
  }
}

/** @param {string[]} listed */
const differencesFromTables = (listed) =>
  Object.entries(TABLES)
    .filter(([, table]) => fs.existsSync(path.join(ROOT, table)))
    .flatMap(([prefix, table]) => differences(listed, prefix, read(table)));

/** @param {string} message @returns {never} */
function fail(message) {
  console.error(`error: ${message}`);
  process.exit(1);
}

const { values, positionals: prefixes } = parseArgs({
  options: { missing: { type: "boolean" } },
  allowPositionals: true,
});
const listed = readList();
for (const prefix of prefixes) {
  if (!listed.some((id) => id.startsWith(prefix)))
    fail(`no requirement begins with ${prefix}: ids look like API-221 or CONV-A01`);
}

const scanned = SOURCES.flatMap(sourcesIn).map((file) => scan(file, read(file)));
const claims = Map.groupBy(
  scanned.flatMap((found) => found.claims),
  ({ id }) => id,
);
const missing = listed.filter((id) => !claims.has(id));

for (const id of values.missing ? missing : listed) {
  if (prefixes.length > 0 && !prefixes.some((prefix) => id.startsWith(prefix))) continue;
  console.log(claims.has(id) ? id : `${id}  NO TEST`);
  for (const { place, test } of claims.get(id) ?? []) console.log(`    ${place}  ${test}`);
}
console.log(`${listed.length} requirements: ${listed.length - missing.length} with tests, ${missing.length} missing`);
for (const place of scanned.flatMap((found) => found.dangling))
  console.error(`${place} has requirement ids with no test below them`);

const faults = [
  ...[...claims]
    .filter(([id]) => !listed.includes(id))
    .map(
      ([id, found]) =>
        `${id} is claimed by ${found.map(({ place }) => place).join(", ")} and not listed in ${LIST_FILE}`,
    ),
  ...differencesFromTables(listed),
  ...missing.map((id) => `${id} has no test`),
];
if (faults.length > 0) {
  console.error([`error: ${faults.length} requirements are not in order`, ...faults].join("\n  "));
  // `process.exit` would cut off a long list that goes into a pipe.
  process.exitCode = 1;
}
