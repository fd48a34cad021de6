/**
 * Resolves a user-supplied store path to an absolute path. MCP hosts, service managers and `.env` files do not run a
 * shell, so `~` and variables arrive unexpanded. Taking such a path literally would put the agent's key inside the
 * current project.
 */
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { invalidOptionsError } from "../../rules/errors.js";

const HOME = /^~(?=$|[/\\])/;

/**
 * Matches path prefixes that were probably not meant literally, such as `~bob`, `$HOME`, `%APPDATA%`, `sqlite:` or
 * `:memory`. Drive letters such as `C:` do not match.
 */
const NOT_LITERAL = /^(~|\$|%\w+%|[a-z][a-z0-9+.-]+:|:)/i;

/**
 * Returns the absolute path of a store. Expands `~` and resolves symbolic links, so that every path to the same store
 * leads to the same lock.
 *
 * @throws `invalid-options`
 */
export function resolvePath(given: string | URL): string {
  const file = path.resolve(expandPath(given));
  try {
    return fs.realpathSync(file);
  } catch {
    // Expected: `realpathSync` throws ENOENT for a new store, whose file does not exist yet.
    return file;
  }
}

function expandPath(given: string | URL): string {
  if (typeof given !== "string" || given.startsWith("file:///")) return fileURLToPath(String(given));
  if (HOME.test(given)) return os.homedir() + given.slice(1);
  const [start] = NOT_LITERAL.exec(given) ?? [];
  if (start === undefined) return given;
  throw invalidOptionsError(
    `the store's path starts with "${start}", which is not expanded here: use the full path, or start it with ~/ or ./`,
  );
}
