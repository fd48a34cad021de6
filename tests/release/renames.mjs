// Applies the changelogs' "Renamed" tables to an app that was written for an earlier release, as its developer would.

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { root } from "../support/project.mjs";

const CHANGELOGS = ["web-client/CHANGELOG.md", "apps/cli/CHANGELOG.md"];
const APP_FILES = ["worker/**/*.ts", "wrangler.jsonc", ".dev.vars"];

/** Returns the `[old, new]` name pairs for the renames in all releases after `version`, oldest release first. */
function renamesSince(version) {
  return CHANGELOGS.flatMap((file) => {
    const releases = fs.readFileSync(path.join(root, file), "utf8").split(/^## /m);
    const index = releases.findIndex((release) => release.split(/\s/, 1)[0] === version);
    assert.ok(index > 0, `${file} has no section for ${version}`);
    const sections = releases
      .slice(0, index)
      .toReversed()
      .flatMap((release) => release.split(/^### /m));
    const tables = sections.filter((section) => section.startsWith("Renamed\n")).join("");
    return Array.from(tables.matchAll(/^\| `(.+?)`[^|]*\| `(.+?)`/gm), (row) => row.slice(1));
  });
}

/**
 * Applies one rename to a file's text. Handles `CONCLAVE_` variables, imported names, and members listed as
 * `Type.member` if the file mentions `Type`. Other renames, such as those of commands, options and error codes, are
 * ignored.
 */
function rename(text, [old, current]) {
  if (!/^\w+(\.\w+)?$/.test(old)) return text;
  const [name, member] = old.split(".");
  const word = new RegExp(`\\b${name}\\b`, "g");
  const replacement = current.split(".").at(-1);
  if (member) return word.test(text) ? text.replace(new RegExp(`\\.${member}\\b`, "g"), `.${replacement}`) : text;
  const isImported = new RegExp(`\\b${name}\\b[\\w\\s,]*\\} from "@?conclave\\b`).test(text);
  return isImported || name.startsWith("CONCLAVE_") ? text.replace(word, replacement) : text;
}

/** Updates the source and configuration of the app in `folder`, which was written for the release `version`. */
export function applyRenames(folder, version) {
  const renames = renamesSince(version);
  for (const name of fs.globSync(APP_FILES, { cwd: folder })) {
    const file = path.join(folder, name);
    fs.writeFileSync(file, renames.reduce(rename, fs.readFileSync(file, "utf8")));
  }
}
