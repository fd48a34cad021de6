// `cargo xtask requirements [PREFIX…] [--missing]`: lists every requirement with the tests that claim it. It fails if a
// requirement has no test, or if a test claims an id that tests/requirements.toml does not list.

import { parseArgs } from "node:util";
import { readFile } from "./checkout.mjs";
import { claimsInCheckout, LIST_FILE, parseRequirements } from "./list.mjs";

function readList() {
  try {
    return parseRequirements(readFile(LIST_FILE));
  } catch (error) {
    return fail(`${LIST_FILE}: ${/** @type {Error} */ (error).message}`);
  }
}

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
  if (!listed.some(({ id }) => id.startsWith(prefix)))
    fail(`no requirement begins with ${prefix}: ids look like API-221 or CONV-A01`);
}

const { claims, dangling } = claimsInCheckout();
const missing = listed.filter(({ id }) => !claims.has(id));

for (const { id, text } of values.missing ? missing : listed) {
  if (prefixes.length > 0 && !prefixes.some((prefix) => id.startsWith(prefix))) continue;
  console.log(`${id}  ${text}${claims.has(id) ? "" : "  NO TEST"}`);
  for (const { place, test } of claims.get(id) ?? []) console.log(`    ${place}  ${test}`);
}
console.log(`${listed.length} requirements: ${listed.length - missing.length} with tests, ${missing.length} missing`);
for (const place of dangling) console.error(`${place} has requirement ids with no test below them`);

const faults = [
  ...[...claims]
    .filter(([claimed]) => !listed.some(({ id }) => id === claimed))
    .map(
      ([id, found]) =>
        `${id} is claimed by ${found.map(({ place }) => place).join(", ")} and not listed in ${LIST_FILE}`,
    ),
  ...missing.map(({ id }) => `${id} has no test`),
];
if (faults.length > 0) {
  console.error([`error: ${faults.length} requirements are not in order`, ...faults].join("\n  "));
  // `process.exit` would truncate long output when it is piped.
  process.exitCode = 1;
}
