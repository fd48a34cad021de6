/**
 * Turns the path that a user wrote into the absolute path of a file. A host of MCP, a service manager or a `.env` file runs no
 * shell, so nothing else has expanded it. Taken literally, it would put the agent's key into the current project.
 */
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { invalidOptions } from "../../rules/errors.js";

const HOME = /^~(?=$|[/\\])/;

/** The start of a path that has a meaning elsewhere: `~bob`, `$HOME`, `%APPDATA%`, `sqlite:` or `:memory`. `C:` is a drive. */
const NOT_LITERAL = /^(~|\$|%\w+%|[a-z][a-z0-9+.-]+:|:)/i;

/**
 * Expands `~`, and resolves symbolic links, so that all paths to a store lead to one lock.
 *
 * @throws `invalid-options`
 */
export function resolvePath(given: string | URL): string {
  const file = path.resolve(expand(given));
  try {
    return fs.realpathSync(file);
  } catch {
    // Expected: ENOENT, for a new store.
    return file;
  }
}

function expand(given: string | URL): string {
  if (typeof given !== "string" || given.startsWith("file:///")) return fileURLToPath(String(given));
  if (HOME.test(given)) return os.homedir() + given.slice(1);
  const [start] = NOT_LITERAL.exec(given) ?? [];
  if (start === undefined) return given;
  throw invalidOptions(
    `the store's path begins with "${start}", which is not expanded here: write the whole path, or begin it with ~/ or ./`,
  );
}
