/** An error's class does not survive the way from a Durable Object to its Worker. So the object answers a route's call with plain data. */
import { ConclaveError, type ErrorCode } from "../../../rules/errors.js";

/** A status, and a body that is sent as JSON. */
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

/** The answer to a call that has failed. Without `status`, the error's code chooses it. */
export function failure({ code, message, retryable: mayPass }: ConclaveError, status = STATUSES[code]): Answer {
  // The next call opens the agent again.
  const retryable = mayPass || code === "closed";
  return { status: status ?? (retryable ? 503 : 500), body: { code, message, retryable } };
}

/** The answer to an unexpected error. Its text may be the app's, so only the log gets it. */
export const workerFailure = (): Answer =>
  failure(new ConclaveError("unavailable", "the Worker has failed, and its log says why", { retryable: true }));

/** Answers with the result of `work`, or with its `ConclaveError`. Any other error is thrown. */
export async function answerWith(work: () => Promise<object>): Promise<Answer> {
  try {
    return { status: 200, body: await work() };
  } catch (thrown) {
    if (thrown instanceof ConclaveError) return failure(thrown);
    throw thrown;
  }
}
