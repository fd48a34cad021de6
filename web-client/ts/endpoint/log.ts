/** Turns the option `logger` into a log. This is the package's only use of `console`. */
import { invalidOptions } from "../rules/errors.js";
import { Log } from "../rules/log/log.js";
import { LEVELS, type Logger } from "../rules/log/logger.js";

/** Outside a browser, both methods write to standard error. */
const DEFAULT_LOGGER: Logger = {
  warn: (line) => console.warn(line),
  error: (line) => console.error(line),
};

/**
 * @throws `invalid-options` if `logger` is no {@link Logger}.
 * @internal
 */
export function createLog(logger: Logger | undefined, name?: string): Log {
  if (logger === undefined) return new Log(DEFAULT_LOGGER, name);
  const isObject = typeof logger === "object" && logger !== null;
  if (isObject && LEVELS.every((level) => ["function", "undefined"].includes(typeof logger[level])))
    return new Log(logger, name);
  throw invalidOptions("`logger` is an object like `console`, with the methods debug, info, warn and error");
}
