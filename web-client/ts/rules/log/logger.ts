/** An app brings its own logger. This is its interface, and the form in which a line travels to it from a worker or another tab. */

/**
 * Receives the package's log. `console`, pino and winston fit as they are. Leave out a method to turn its level off, so `{}` logs
 * nothing.
 *
 * Each call gets one line: a fixed message, and then `name=value` pairs with ids and reasons. A line has no content of a post, no
 * private key, no topic's secret and no token. The ids include users' addresses.
 *
 * @example
 * ```ts
 * await Endpoint.open({ url, name: "ann", logger: console });
 * // conclave[ann] own post certified conversation=agent:ben post=pst_Zm9v…
 * ```
 */
export interface Logger {
  /** Each step of a post, each ignored message, and each failed call over the network. */
  debug?(line: string): void;
  /** The endpoint opens, connects, waits for somebody, or closes. */
  info?(line: string): void;
  /** Work in the background has failed or is blocked. */
  warn?(line: string): void;
  /** The endpoint has ended with a failure, or one of your handlers has thrown. */
  error?(line: string): void;
}

/** How serious a line is. */
export type Level = keyof Logger;

export const LEVELS: readonly Level[] = ["debug", "info", "warn", "error"];

/** A line on its way to a logger in another thread or process. */
export interface LogRecord {
  readonly kind: "log";
  readonly level: Level;
  readonly line: string;
}

/** A logger that turns the lines of the `wanted` levels into records. Anything in `wanted` that is no level is ignored. */
export function remoteLogger(wanted: readonly unknown[], post: (record: LogRecord) => void): Logger {
  const levels = LEVELS.filter((level) => wanted.includes(level));
  return Object.fromEntries(levels.map((level) => [level, (line: string) => post({ kind: "log", level, line })]));
}
