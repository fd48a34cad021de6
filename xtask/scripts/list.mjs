// Reads the list of requirements, and compares it with the specification's tables.

import { parse } from "smol-toml";
import { idsIn } from "./claims.mjs";

/**
 * Returns the sorted ids of the list `toml`. Throws if it has none, has one twice, or has an entry that is no id.
 * @param {string} toml
 */
export function listedIn(toml) {
  const { held } = parse(toml);
  if (!Array.isArray(held) || held.length === 0) throw new Error("`held` must be a list of ids");
  const ranges = held.map(String);
  const ids = ranges.flatMap(idsIn).sort();
  const wrong = ranges.find((range) => idsIn(range).length === 0) ?? ids.find((id, at) => id === ids[at + 1]);
  if (wrong !== undefined) throw new Error(`\`${wrong}\` stands twice, or is not an id or a range of ids`);
  return ids;
}

/**
 * Says how the `listed` ids with `prefix` differ from the first column of `table`, whose columns are separated by tabs.
 * @param {string[]} listed
 * @param {string} prefix
 * @param {string} table
 */
export function differences(listed, prefix, table) {
  const theirs = table.split("\n").flatMap((row) => idsIn(row.split("\t")[0]));
  const ours = listed.filter((id) => id.startsWith(prefix));
  return [
    ...theirs.filter((id) => !ours.includes(id)).map((id) => `${id} is not listed`),
    ...ours.filter((id) => !theirs.includes(id)).map((id) => `${id} is listed and does not exist`),
  ];
}
