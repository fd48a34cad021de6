/** An error's class does not survive the way from a Durable Object to its Worker. So the object answers a route's call with plain data. */
import { ConclaveError } from "../../rules/errors.js";

/** A status, and a body that is sent as JSON. */
export interface JsonResponse {
  readonly status: number;
  readonly body: object;
}

/** The answer to a call that has failed. Pass a `status` if the caller is at fault. */
export function failure({ code, message, retryable: mayPass }: ConclaveError, status?: number): JsonResponse {
  // The next call opens the agent again.
  const retryable = mayPass || code === "closed";
  return { status: status ?? (retryable ? 503 : 500), body: { code, message, retryable } };
}

/** Answers with the result of `work`, or with its `ConclaveError`. Any other error is thrown. */
export async function answerWith(work: () => Promise<object>): Promise<JsonResponse> {
  try {
    return { status: 200, body: await work() };
  } catch (thrown) {
    if (thrown instanceof ConclaveError) return failure(thrown);
    throw thrown;
  }
}
