/**
 * An app may pass its own `logger`, none, or a wrong value by mistake. This checks that option, and turns it into a log. It is the
 * package's only use of `console`.
 */
import { invalidOptions } from "../rules/errors.js";
import { Log } from "../rules/log/log.js";
import { LEVELS, type Logger } from "../rules/log/logger.js";

/** Outside a browser, both methods write to standard error. */
const DEFAULT_LOGGER: Logger = {
  warn: (line) => console.warn(line),
  error: (line) => console.error(line),
};

/**
 * Returns a log that writes to `logger`, or without one to the console.
 *
 * @throws `invalid-options` if `logger` is no `Logger`.
 */
export function createLog(logger: Logger | undefined, name?: string): Log {
  if (logger === undefined) return new Log(DEFAULT_LOGGER, name);
  if (isLogger(logger)) return new Log(logger, name);
  throw invalidOptions("`logger` is an object like `console`, with the methods debug, info, warn and error");
}

/** `{}` turns the log off. An object that has only other members, such as `{ level: "debug" }`, is a mistake. */
function isLogger(value: Logger | null): boolean {
  if (typeof value !== "object" || value === null) return false;
  const methods = LEVELS.map((level) => value[level]).filter((method) => method !== undefined);
  if (methods.length === 0) return Object.keys(value).length === 0 && !("log" in value);
  return methods.every((method) => typeof method === "function");
}
