/**
 * Decides which failures are worth retrying and how long to wait first, so that calls, subscriptions and the wasm
 * module all agree (API-284). A `CallStatus` is the gRPC status with which a call or stream ended.
 */
import { backoffMs } from "../../rules/util/time.js";
import type { GrpcStatusCode, CallStatus } from "./status.js";

/** The retry delay after the first failure, before jitter. */
export const FIRST_DELAY_MS = 100;
/** The maximum retry delay, before jitter. */
export const LONGEST_DELAY_MS = 5_000;

const TRANSIENT: readonly GrpcStatusCode[] = ["unavailable", "deadline-exceeded", "resource-exhausted", "cancelled"];
const REJECTIONS: readonly GrpcStatusCode[] = [
  "invalid-argument",
  "out-of-range",
  "unimplemented",
  "unauthenticated",
  "permission-denied",
];

/**
 * Returns whether the same request may succeed if retried soon. Always true if the status did not come from the
 * deployment, because a proxy's 404, for example, says nothing about the request.
 */
export function isRetryable({ code, isFromServer, awaitsCredential }: CallStatus): boolean {
  return !isFromServer || awaitsCredential === true || TRANSIENT.includes(code);
}

/**
 * Returns whether the deployment itself has permanently rejected the request or its credential. No other failure ends a
 * subscription or an endpoint.
 *
 * Some failures, such as INTERNAL, are neither retryable nor a permanent rejection. A call reports them to its caller.
 * Background work has no caller to make the decision, so it backs off and retries.
 */
export function isPermanentRejection(status: CallStatus): boolean {
  return !isRetryable(status) && REJECTIONS.includes(status.code);
}

/** Returns whether the deployment itself has permanently rejected the credential. */
export function isCredentialRejected(status: CallStatus): boolean {
  return isPermanentRejection(status) && (status.code === "unauthenticated" || status.code === "permission-denied");
}

/**
 * Returns the endpoint error code for a call that failed because of its credential, or `undefined` for any other
 * failure.
 */
export function credentialErrorCode(status: CallStatus): "credential-failed" | "unauthenticated" | undefined {
  if (status.awaitsCredential) return "credential-failed";
  return isCredentialRejected(status) ? "unauthenticated" : undefined;
}

/**
 * Returns the backoff delay in milliseconds after `failures` consecutive failures. A jitter of 20% keeps clients from
 * retrying in lockstep.
 */
export function backoffDelayMs(failures: number, longestMs = LONGEST_DELAY_MS): number {
  const delay = backoffMs({ first: FIRST_DELAY_MS, longest: longestMs }, failures);
  return delay * (0.8 + 0.4 * Math.random());
}
