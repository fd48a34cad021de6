/** The command's own errors, and the form in which every error is reported. */
import { ConclaveError } from "@conclave/client";

/** Like the client's errors, it has a stable code and a message that says what to do. */
export class AgentError extends Error {
  readonly code:
    | "usage"
    | "not-received"
    | "not-a-question"
    | "timeout"
    | "not-verified"
    | "content-invalid"
    | "not-accepted";

  constructor(code: AgentError["code"], message: string) {
    super(message);
    this.code = code;
  }
}

export interface ErrorReport {
  readonly code: string;
  readonly message: string;
  /** Whether the same call can succeed later. */
  readonly retryable: boolean;
}

export function report(error: unknown): ErrorReport {
  const { code, message = String(error) } = Object(error) as { code?: unknown; message?: string };
  return {
    code: typeof code === "string" ? code : "internal",
    message,
    retryable: error instanceof ConclaveError && error.retryable,
  };
}
