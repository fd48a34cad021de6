/**
 * Validates the app's `logger` option and builds a `Log` from it. This is the only file in the package that uses
 * `console`.
 */
import { invalidOptionsError } from "../rules/errors.js";
import { Log } from "../rules/log/log.js";
import { LEVELS, type Logger } from "../rules/log/logger.js";

/** Writes warnings and errors to the console. Outside a browser, both go to standard error. */
const DEFAULT_LOGGER: Logger = {
  warn: (line) => console.warn(line),
  error: (line) => console.error(line),
};

/**
 * Returns a log that writes to `logger`, or to the console if `logger` is `undefined`.
 *
 * @throws `invalid-options` if `logger` is not a `Logger`.
 */
export function createLog(logger: Logger | undefined, name?: string): Log {
  if (logger === undefined) return new Log(DEFAULT_LOGGER, name);
  if (isLogger(logger)) return new Log(logger, name);
  throw invalidOptionsError("`logger` must be an object like `console`, with debug, info, warn and error methods");
}

/**
 * Returns whether `value` is a valid `Logger`. An empty object is valid and disables logging, but an object that has
 * only unrelated properties, such as `{ level: "debug" }`, is rejected as a mistake.
 */
function isLogger(value: Logger | null): boolean {
  if (typeof value !== "object" || value === null) return false;
  const methods = LEVELS.map((level) => value[level]).filter((method) => method !== undefined);
  if (methods.length === 0) return Object.keys(value).length === 0 && !("log" in value);
  return methods.every((method) => typeof method === "function");
}
