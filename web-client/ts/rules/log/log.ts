/**
 * An app's logger must get safe lines, and not too many. This class limits and formats each line, and hands it to the loggers. Start at
 * `Log.write`.
 */
import { type ErrorCode, hasCode } from "../errors.js";
import { isError, isPromise } from "../util/kinds.js";
import { errorFields, type LogFields, formatLine, formatValue } from "./line.js";
import { type Level, LEVELS, type Logger, type LogRecord } from "./logger.js";
import { RateLimit } from "./rate_limit.js";

/** These failures are no warnings: they pass by themselves, or the app has chosen them. */
export const ROUTINE_CODES: readonly ErrorCode[] = [
  "blocked",
  "credential-failed",
  "delivery-pending",
  "forgotten",
  "network-unavailable",
];

/** Every `message` must be a constant: it is not escaped, and each one gets a rate limit. Put all that varies into `fields`. */
export class Log {
  readonly #logger: Logger;
  readonly #prefix: string;
  readonly #subscribers = new Set<Logger>();
  readonly #limits = new Map<string, RateLimit>();

  /** `name` is the agent or user whom the lines are about. */
  constructor(logger: Logger, name?: string) {
    this.#logger = logger;
    this.#prefix = name === undefined ? "conclave" : `conclave[${formatValue(name)}]`;
  }

  /** A separate log that writes to the same logger. */
  child(name: string): Log {
    return new Log(this.#logger, name);
  }

  /** The levels that somebody listens to. */
  get levels(): readonly Level[] {
    return LEVELS.filter((level) => this.isEnabled(level));
  }

  /** Whether somebody listens to this level. */
  isEnabled(level: Level): boolean {
    return this.#loggers().some((logger) => logger[level] !== undefined);
  }

  /**
   * Sends the lines to `logger`, until the returned function is called. The log's own logger gets lines only while there is no
   * subscriber. So a store's owner logs to its own tab while it opens, and afterwards once to every tab.
   */
  subscribe(logger: Logger): () => void {
    this.#subscribers.add(logger);
    return () => void this.#subscribers.delete(logger);
  }

  /** Logs a step that helps to find a fault. */
  debug(message: string, fields?: LogFields): void {
    this.write("debug", message, fields);
  }

  /** Logs a normal event that an operator wants to see. */
  info(message: string, fields?: LogFields): void {
    this.write("info", message, fields);
  }

  /** Logs a problem after which the work goes on. */
  warn(message: string, fields?: LogFields): void {
    this.write("warn", message, fields);
  }

  /** Logs a problem that somebody must fix. */
  error(message: string, fields?: LogFields): void {
    this.write("error", message, fields);
  }

  /** Logs an error that no caller gets, as "`work` failed". Work that was cancelled has not failed. */
  failed(work: string, error: unknown, fields?: LogFields): void {
    if (hasCode(error, "closed") || (isError(error) && error.name === "AbortError")) return;
    const isRoutine = hasCode(error, ...ROUTINE_CODES) || (isError(error) && error.name === "TimeoutError");
    this.write(isRoutine ? "debug" : "warn", `${work} failed`, { ...fields, ...errorFields(error) });
  }

  /** {@link failed} as the handler for a promise's `catch`. */
  onFailure(work: string, fields?: LogFields): (error: unknown) => undefined {
    return (error) => {
      this.failed(work, error, fields);
    };
  }

  /** Logs a line, unless its rate limit is reached. */
  write(level: Level, message: string, fields: LogFields = {}): void {
    if (!this.isEnabled(level)) return;
    const key = `${level} ${message}`;
    const limit = this.#limits.get(key) ?? new RateLimit(level);
    this.#limits.set(key, limit);
    const source = fields["from"] ?? fields["conversation"];
    const verdict = limit.take(source, Date.now());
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

  /** Passes on a finished line, such as one from a worker. Never throws. */
  forward({ level, line }: Omit<LogRecord, "kind">): void {
    for (const logger of this.#loggers()) {
      try {
        const result: unknown = logger[level]?.(line);
        // Expected: the same error, from an async logger.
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
