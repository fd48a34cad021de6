/** The errors raised by `conclave-agent` itself, and the format in which all errors are reported. */
import process from "node:process";
import { ConclaveError, describeError } from "@conclave/client";

/**
 * An error raised by `conclave-agent` itself. Like the client's errors, it has a stable code and a message that says
 * what to do.
 */
export class AgentError extends Error {
  readonly code: "usage" | "not-received" | "timeout" | "content-invalid" | "file-refused" | "not-accepted";

  constructor(code: AgentError["code"], message: string) {
    super(message);
    this.code = code;
  }
}

export interface ErrorReport {
  readonly code: string;
  readonly message: string;
  /** Whether retrying the same call later may succeed. */
  readonly retryable: boolean;
}

/** Describes a third-party error, redacting the secrets that were passed in environment variables. */
export function describeRedacted(error: unknown): string {
  const { CONCLAVE_CREDENTIAL, CONCLAVE_ADMISSION_TOKEN, CONCLAVE_WEBHOOK_SECRET } = process.env;
  return describeError(error, [CONCLAVE_CREDENTIAL, CONCLAVE_ADMISSION_TOKEN, CONCLAVE_WEBHOOK_SECRET]);
}

export function toErrorReport(error: unknown): ErrorReport {
  const { code } = Object(error) as { code?: unknown };
  const isOurs = error instanceof ConclaveError || error instanceof AgentError;
  return {
    code: typeof code === "string" ? code : "internal",
    message: isOurs ? error.message : describeRedacted(error),
    retryable: error instanceof ConclaveError && error.retryable,
  };
}
