// Writes the Worker and workerd's configuration into a folder. `xtask/src/dev/packaged.rs` made the template from wrangler.toml.

import fs from "node:fs";
import path from "node:path";
import { copy } from "./files.mjs";
import { built } from "./package.mjs";

/**
 * Returns the path of the configuration. workerd reads the `secrets` from its environment. `site` and `state` are folders.
 * @param {string} folder
 * @param {{ variables?: Record<string, unknown>, secrets?: string[], site: string, state: string }} options
 */
export function writeRuntime(folder, { variables = {}, secrets = [], site, state }) {
  const bindings = [
    ...Object.entries(variables).map(([name, value]) =>
      typeof value === "string" ? [name, "text", value] : [name, "json", JSON.stringify(value)],
    ),
    ...secrets.map((name) => [name, "fromEnvironment", name]),
  ];
  copy(built("runtime"), folder);
  const config = path.join(folder, "config.capnp");
  const text = fs
    .readFileSync(config, "utf8")
    .replace(/path = "(site|state)"/g, (_, name) => `path = ${quoted(name === "site" ? site : state)}`)
    .replace(/^.*@VARIABLE@.*$/m, () =>
      bindings.map(([name, kind, value]) => `    (name = ${quoted(name)}, ${kind} = ${quoted(value)}),`).join("\n"),
    );
  fs.writeFileSync(config, text);
  return config;
}

/** Formats a Cap'n Proto string literal. JSON's format does not fit, because Cap'n Proto has no `\u`. */
function quoted(/** @type {string} */ text) {
  const escaped = text
    .replace(/["\\]/g, "\\$&")
    .replace(/[\0-\x1f\x7f]/g, (control) => `\\x${Buffer.from(control).toString("hex")}`);
  return `"${escaped}"`;
}
