/** The command's log. It goes to standard error, because standard output carries results and MCP messages. */
import { type Logger, markedJson, markHidden } from "@conclave/client";
import { report } from "./errors.js";

/** The command reports these events in its own words, with advice. So only `--verbose` shows the client's lines about them. */
const REPORTED_BY_COMMAND = /^\S+ (endpoint failed|quota used up|name has a second key) /;

interface LogOptions {
  readonly verbose?: true;
  readonly json?: true;
}

/** The one logger of this process. It is silent until {@link configureLog} has run. */
export const logger: Logger = {};

export function configureLog({ verbose, json }: LogOptions): void {
  const levels: (keyof Logger)[] = verbose ? ["debug", "info", "warn", "error"] : ["warn", "error"];
  for (const level of levels) {
    logger[level] = (line) => {
      if (!verbose && REPORTED_BY_COMMAND.test(line)) return;
      console.error(json ? markedJson({ level, log: line }) : markHidden(`${level}: ${line}`));
    };
  }
}

/** Logs an error that the command survives. It has no rate limit, so use `debug` if other agents can cause the error. */
export function logFailure(level: keyof Logger, work: string, error: unknown): undefined {
  const { code, message } = report(error);
  // These come from a parser, whose message may quote content.
  const reason = code === "content-invalid" || code === "corrupt" ? "" : ` reason=${JSON.stringify(message)}`;
  logger[level]?.(`conclave-agent ${work} failed code=${code}${reason}`);
}
