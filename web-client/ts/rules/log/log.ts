/**
 * Rate-limits and formats log lines before passing them to the app's loggers, so that the lines are safe and cannot
 * flood a log. Start at `Log.write`.
 */
import { type ErrorCode, hasCode } from "../errors.js";
import { isError, isPromise } from "../util/type_guards.js";
import { errorFields, type LogFields, formatLine, formatValue } from "./line.js";
import { type Level, LEVELS, type Logger, type LogRecord } from "./logger.js";
import { RateLimit } from "./rate_limit.js";

/**
 * Error codes that are not logged as warnings, because the failure is transient or results from a choice that the app
 * or its user has made.
 */
export const ROUTINE_CODES: readonly ErrorCode[] = [
  "blocked",
  "credential-failed",
  "delivery-pending",
  "device-retired",
  "forgotten",
  "network-unavailable",
];

/**
 * A rate-limited, structured log. Every `message` must be a constant, because it is not escaped and each distinct
 * message gets its own rate limit. Put anything variable in `fields`.
 */
export class Log {
  readonly #logger: Logger;
  readonly #prefix: string;
  readonly #subscribers = new Set<Logger>();
  readonly #limits = new Map<string, RateLimit>();

  /**
   * Creates a log that writes to `logger`. `name` is the agent or user that the lines are about, and appears in their
   * prefix.
   */
  constructor(logger: Logger, name?: string) {
    this.#logger = logger;
    this.#prefix = name === undefined ? "conclave" : `conclave[${formatValue(name)}]`;
  }

  /** Creates a separate log for `name` that writes to the same logger. */
  child(name: string): Log {
    return new Log(this.#logger, name);
  }

  /** The levels that at least one logger handles. */
  get levels(): readonly Level[] {
    return LEVELS.filter((level) => this.isEnabled(level));
  }

  /** Returns whether at least one logger handles `level`. */
  isEnabled(level: Level): boolean {
    return this.#loggers().some((logger) => logger[level] !== undefined);
  }

  /**
   * Sends log lines to `logger` until the returned function is called. The log's own logger receives lines only while
   * there are no subscribers, so the store owner logs to its own tab while opening, and afterwards exactly once to
   * every tab.
   */
  subscribe(logger: Logger): () => void {
    this.#subscribers.add(logger);
    return () => void this.#subscribers.delete(logger);
  }

  /** Logs a detail that is useful for debugging. */
  debug(message: string, fields?: LogFields): void {
    this.write("debug", message, fields);
  }

  /** Logs a normal event that an operator wants to see. */
  info(message: string, fields?: LogFields): void {
    this.write("info", message, fields);
  }

  /** Logs a problem that does not stop the work from continuing. */
  warn(message: string, fields?: LogFields): void {
    this.write("warn", message, fields);
  }

  /** Logs a problem that someone needs to fix. */
  error(message: string, fields?: LogFields): void {
    this.write("error", message, fields);
  }

  /**
   * Logs an error that is not reported to any caller, with the message "`work` failed". Cancellation is not a failure,
   * so it is not logged.
   */
  logFailure(work: string, error: unknown, fields?: LogFields): void {
    if (hasCode(error, "closed") || (isError(error) && error.name === "AbortError")) return;
    const isRoutine = hasCode(error, ...ROUTINE_CODES) || (isError(error) && error.name === "TimeoutError");
    this.write(isRoutine ? "debug" : "warn", `${work} failed`, { ...fields, ...errorFields(error) });
  }

  /** Returns a promise `catch` handler that logs the error with {@link logFailure}. */
  failureHandler(work: string, fields?: LogFields): (error: unknown) => undefined {
    return (error) => {
      this.logFailure(work, error, fields);
    };
  }

  /** Logs a line, unless the rate limit for its message has been reached. */
  write(level: Level, message: string, fields: LogFields = {}): void {
    if (!this.isEnabled(level)) return;
    const key = `${level} ${message}`;
    const limit = this.#limits.get(key) ?? new RateLimit(level);
    this.#limits.set(key, limit);
    const source = fields["from"] ?? fields["conversation"];
    const verdict = limit.admit(source, Date.now());
    if (verdict === "suppress") return;
    const text =
      verdict === "write"
        ? formatLine(message, fields)
        : formatLine("lines suppressed for up to a minute", {
            message,
            source: verdict === "announce-source" ? source : "all",
          });
    this.forward({ level, line: `${this.#prefix} ${text}` });
  }

  /** Passes an already formatted line, such as one from a worker, to the loggers. Never throws. */
  forward({ level, line }: Omit<LogRecord, "kind">): void {
    for (const logger of this.#loggers()) {
      try {
        const result: unknown = logger[level]?.(line);
        // Expected: an async logger may reject. The error is ignored, because there is nowhere else to report it.
        if (isPromise(result)) result.then(undefined, () => undefined);
      } catch {
        // Expected: the logger's own error. It must not stop the engine, and there is nowhere else to report it.
      }
    }
  }

  #loggers(): readonly Logger[] {
    return this.#subscribers.size > 0 ? [...this.#subscribers] : [this.#logger];
  }
}
