// The CLI's log. It is written to standard error, so that scripts can still parse the results on standard output.

import { escapeControls } from "./escape.mjs";

/** The escape sequence that erases the progress line in a terminal. */
export const CLEAR_LINE = "\r\x1b[K";

export const VERBOSE_OPTION = /** @type {const} */ ({
  type: "boolean",
  usage: "--verbose",
  help: "Log each call to standard error",
});

const createLogWriter = (/** @type {string} */ level) => (/** @type {string} */ line) =>
  console.error(`${process.stderr.isTTY ? CLEAR_LINE : ""}${level}: ${escapeControls(line)}`);

/**
 * The process-wide logger.
 * @type {Partial<Record<"debug" | "info" | "warn" | "error", (line: string) => void>>}
 */
export const logger = { warn: createLogWriter("warn"), error: createLogWriter("error") };

export function enableVerboseLog() {
  // Expected: EPIPE if the log's reader has gone away. The command should continue regardless.
  process.stderr.on("error", () => undefined);
  logger.debug = createLogWriter("debug");
  logger.info = createLogWriter("info");
}
