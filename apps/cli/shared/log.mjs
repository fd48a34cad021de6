// The command's log. It goes to standard error, so that a script can still read the results.

/** Erases the progress line of a terminal. */
export const CLEAR_LINE = "\r\x1b[K";

export const VERBOSE_OPTION = /** @type {const} */ ({
  type: "boolean",
  usage: "--verbose",
  help: "Log each call to standard error",
});

const writer = (/** @type {string} */ level) => (/** @type {string} */ line) =>
  console.error(`${process.stderr.isTTY ? CLEAR_LINE : ""}${level}: ${line}`);

/** The one logger of this process. @type {Partial<Record<"debug" | "info" | "warn" | "error", (line: string) => void>>} */
export const logger = { warn: writer("warn"), error: writer("error") };

export function enableVerboseLog() {
  // Expected: EPIPE, if nobody reads the log any more. The work goes on.
  process.stderr.on("error", () => undefined);
  logger.debug = writer("debug");
  logger.info = writer("info");
}
