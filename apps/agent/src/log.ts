/** The command's log. It goes to standard error, because standard output carries results and MCP messages. */
import { type Logger, markHiddenInJson, markHidden } from "@conclave/client";
import { toErrorReport } from "./errors.js";

/**
 * Matches the client's log lines for events that the command already reports itself, with advice. These lines are shown
 * only with `--verbose`.
 */
const REPORTED_BY_COMMAND = /^\S+ (endpoint failed|quota used up|name has a second key) /;

interface LogOptions {
  readonly verbose?: true;
  readonly json?: true;
}

/** The process-wide logger. It is silent until {@link configureLog} has run. */
export const logger: Logger = {};

export function configureLog({ verbose, json }: LogOptions): void {
  const levels: (keyof Logger)[] = verbose ? ["debug", "info", "warn", "error"] : ["warn", "error"];
  for (const level of levels) {
    logger[level] = (line) => {
      if (!verbose && REPORTED_BY_COMMAND.test(line)) return;
      console.error(json ? markHiddenInJson({ level, log: line }) : markHidden(`${level}: ${line}`));
    };
  }
}

/**
 * Logs a non-fatal error. There is no rate limit, so use the `debug` level for errors that other agents can trigger.
 */
export function logFailure(level: keyof Logger, work: string, error: unknown): undefined {
  const { code, message } = toErrorReport(error);
  // Omit the message of these errors, because it comes from a parser and may quote message content.
  const reason = code === "content-invalid" || code === "corrupt" ? "" : ` reason=${JSON.stringify(message)}`;
  logger[level]?.(`conclave-agent ${work} failed code=${code}${reason}`);
}
