// Parses the list of requirements, finds the tests for each one, and formats the result as tables for the site.

import { parse } from "smol-toml";
import { readFile, sourceFiles } from "./checkout.mjs";
import { parseIds, findClaims } from "./claims.mjs";

export const LIST_FILE = "tests/requirements.toml";

/** @typedef {{ group: string, id: string, text: string }} Requirement */
/** @typedef {{ id: string, place: string, test: string }} Claim `place` is `file:line`. */

/**
 * Parses the requirements in `toml`, preserving their order. Throws if the list is empty, contains a duplicate, or has
 * an entry that is not an id with a single line of text.
 * @param {string} toml
 * @returns {Requirement[]}
 */
export function parseRequirements(toml) {
  const listed = Object.entries(parse(toml)).flatMap(([group, entries]) => {
    if (typeof entries !== "object") throw new Error(`\`${group}\` must stand in a group`);
    return Object.entries(entries).map(([id, text]) => {
      if (parseIds(id)[0] !== id || typeof text !== "string" || !/^.+$/.test(text))
        throw new Error(`\`${id}\` must be an id with one line of text`);
      return { group, id, text };
    });
  });
  if (listed.length === 0) throw new Error("the list must have requirements");
  const repeated = listed.find(({ id }, at) => listed.findIndex((other) => other.id === id) !== at);
  if (repeated) throw new Error(`\`${repeated.id}\` must stand only once`);
  return listed;
}

/**
 * Returns all requirement claims in the checkout, grouped by id, and the locations of id comments that are not followed
 * by a test.
 */
export function claimsInCheckout() {
  const scanned = sourceFiles().map((file) => findClaims(file, readFile(file)));
  const all = scanned.flatMap((found) => found.claims);
  return { claims: Map.groupBy(all, ({ id }) => id), dangling: scanned.flatMap((found) => found.dangling) };
}

/**
 * Returns Markdown with a heading and a table for each group. Each requirement gets one row per test file.
 * @param {Requirement[]} listed
 * @param {Map<string, Claim[]>} claims
 */
export function formatTables(listed, claims) {
  /** @param {string} text */
  const plain = (text) => text.replace(/[\\`*_[\]<>|&]/g, "\\$&");
  /** @param {Requirement} requirement */
  const rows = ({ id, text }) =>
    [...Map.groupBy(claims.get(id) ?? [], ({ place }) => place.split(":")[0])].map(([file, found], at) => {
      const tests = `\`${file}\`: ${found.map(({ test }) => plain(test)).join("; ")}`;
      return at === 0 ? `| ${id} | ${text} | ${tests} |` : `| | | ${tests} |`;
    });
  return [...Map.groupBy(listed, ({ group }) => group)]
    .flatMap(([group, all]) => [`## ${group}`, "", "| Id | Rule | Tests |", "|---|---|---|", ...all.flatMap(rows), ""])
    .join("\n");
}
