/**
 * Calls, subscriptions and the wasm module must agree on which failures are worth another attempt. This decides that, and the delay before
 * the attempt (API-284). An `End` is the gRPC status with which a call or a stream ended.
 */
import { backoffMs } from "../../rules/util/time.js";
import type { Code, End } from "./status.js";

/** The delay after a first failure, before jitter, in milliseconds. */
export const FIRST_DELAY_MS = 100;
/** The longest delay, before jitter, in milliseconds. */
export const LONGEST_DELAY_MS = 5_000;

const TRANSIENT: readonly Code[] = ["unavailable", "deadline-exceeded", "resource-exhausted", "cancelled"];
const REFUSALS: readonly Code[] = [
  "invalid-argument",
  "out-of-range",
  "unimplemented",
  "unauthenticated",
  "permission-denied",
];

/**
 * Whether the same request may succeed soon. This is always so if the status did not come from the deployment: a proxy's 404
 * says nothing about the request.
 */
export function isRetryable({ code, isFromServer, awaitsCredential }: End): boolean {
  return !isFromServer || awaitsCredential === true || TRANSIENT.includes(code);
}

/**
 * Whether the deployment itself has refused the request or its credential for good. Only this ends a subscription or an endpoint.
 *
 * Some failures, such as INTERNAL, are neither retryable nor a refusal. A call reports them to its caller. Background work has
 * no caller to decide, so it backs off and tries again.
 */
export function isRefusal(end: End): boolean {
  return !isRetryable(end) && REFUSALS.includes(end.code);
}

/** Whether the deployment itself has refused the credential for good. */
export function isCredentialRefused(end: End): boolean {
  return isRefusal(end) && (end.code === "unauthenticated" || end.code === "permission-denied");
}

/** An endpoint's error code for a call that failed because of the credential; `undefined` for any other call. */
export function credentialCodeOf(end: End): "credential-failed" | "unauthenticated" | undefined {
  if (end.awaitsCredential) return "credential-failed";
  return isCredentialRefused(end) ? "unauthenticated" : undefined;
}

/** Milliseconds to wait after `failures` failures in a row. 20% jitter keeps clients from retrying together. */
export function delayAfter(failures: number, longestMs = LONGEST_DELAY_MS): number {
  const delay = backoffMs({ first: FIRST_DELAY_MS, longest: longestMs }, failures);
  return delay * (0.8 + 0.4 * Math.random());
}
