/**
 * Converts results and errors to plain data for the Worker's routes, because an error loses its class when it crosses
 * from a Durable Object to its Worker.
 */
import { ConclaveError } from "../../rules/errors.js";

/** An HTTP status and a body to send as JSON. */
export interface JsonResponse {
  readonly status: number;
  readonly body: object;
}

/**
 * Builds the response for a failed call. The status defaults to 503 or 500, so pass a `status` if the caller is at
 * fault.
 */
export function failureResponse({ code, message, retryable: mayPass }: ConclaveError, status?: number): JsonResponse {
  // `closed` is retryable here, because the next call reopens the agent.
  const retryable = mayPass || code === "closed";
  return { status: status ?? (retryable ? 503 : 500), body: { code, message, retryable } };
}

/** Runs `work` and converts its result, or a thrown `ConclaveError`, to a response. Any other error is rethrown. */
export async function respondWith(work: () => Promise<object>): Promise<JsonResponse> {
  try {
    return { status: 200, body: await work() };
  } catch (thrown) {
    if (thrown instanceof ConclaveError) return failureResponse(thrown);
    throw thrown;
  }
}
