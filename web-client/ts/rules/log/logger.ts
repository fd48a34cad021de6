/**
 * The interface of the logger that an app supplies, and the record that carries a log line to it from a worker or
 * another tab.
 */

/**
 * Receives the package's log output. `console`, pino and winston work without an adapter. Omit a method to disable its
 * level, so `{}` logs nothing.
 *
 * Each call receives one line: a fixed message followed by `name=value` pairs with ids and reasons. Lines never contain
 * post content, private keys, topic secrets or tokens, but the ids do include users' addresses.
 *
 * @example
 * ```ts
 * await Endpoint.open({ url, name: "ann", logger: console });
 * // conclave[ann] own post certified conversation=agent:ben post=pst_Zm9v…
 * ```
 */
export interface Logger {
  /** Logs each step in a post's progress, each ignored message and each failed network call. */
  debug?(line: string): void;
  /** Logs when the endpoint opens, connects, waits for another member or closes. */
  info?(line: string): void;
  /** Logs background work that has failed or is blocked. */
  warn?(line: string): void;
  /** Logs a failure that has stopped the endpoint, or an exception thrown by one of your handlers. */
  error?(line: string): void;
}

/** The severity of a log line. */
export type Level = keyof Logger;

export const LEVELS: readonly Level[] = ["debug", "info", "warn", "error"];

/** A log line in transit to a logger in another thread or process. */
export interface LogRecord {
  readonly kind: "log";
  readonly level: Level;
  readonly line: string;
}

/**
 * Creates a logger that passes lines of the `wanted` levels to `post` as records. Entries of `wanted` that are not log
 * levels are ignored.
 */
export function remoteLogger(wanted: readonly unknown[], post: (record: LogRecord) => void): Logger {
  const levels = LEVELS.filter((level) => wanted.includes(level));
  return Object.fromEntries(levels.map((level) => [level, (line: string) => post({ kind: "log", level, line })]));
}
