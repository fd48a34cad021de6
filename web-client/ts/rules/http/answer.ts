/** The answers to calls for approvals, as plain data. An error's class would not survive the way from the object to the Worker. */
import { ConclaveError, type ErrorCode } from "../errors.js";

export interface Answer {
  readonly status: number;
  readonly body: object;
}

/** The codes for which the call is at fault. `unauthenticated` is not among them: from the agent, it means the agent's own credential. */
const STATUSES: Partial<Record<ErrorCode, number>> = {
  "invalid-options": 400,
  "invalid-address": 400,
  "content-invalid": 400,
  "invalid-file": 400,
  "unknown-agent": 400,
  blocked: 400,
  "not-found": 404,
  "idempotency-conflict": 409,
  "too-large": 413,
  "resource-exhausted": 429,
};

export function failure({ code, message, retryable: mayPass }: ConclaveError, status = STATUSES[code]): Answer {
  // The next call opens the agent again.
  const retryable = mayPass || code === "closed";
  return { status: status ?? (retryable ? 503 : 500), body: { code, message, retryable } };
}

/** The answer to an unexpected error. Its text may be the app's, so only the log gets it. */
export const workerFailure = (): Answer =>
  failure(new ConclaveError("unavailable", "the Worker has failed, and its log says why", { retryable: true }));
