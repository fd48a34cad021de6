/**
 * Converts failed calls to typed errors whose messages include advice, because a gRPC status alone does not tell the
 * caller what to do (API-224, API-284).
 */
import { ConclaveError, type ErrorCode, PublishError, type PublishErrorReason } from "../rules/errors.js";
import { findStatusDetail } from "./transport/status_details.js";
import { PublishError_Reason, PublishErrorSchema } from "./transport/protobuf.js";
import { isRetryable } from "./transport/retry.js";
import { type CallFailure, type GrpcStatusCode, formatStatus, type CallStatus } from "./transport/status.js";
import { enumName } from "./transport/wire.js";

/** The advice added to an error message when the status did not come from the deployment, regardless of its code. */
const NO_RESPONSE_ADVICE =
  "Try again later. If this persists, check the address and any proxy or login in front of the deployment.";

/** The advice added to an error message, by status code. Not every code has any. */
const ADVICE: Partial<Record<GrpcStatusCode, string>> = {
  "invalid-argument": "Fix the request before retrying.",
  "out-of-range": "Request less data per call.",
  unimplemented: "The deployment does not support this call.",
  unauthenticated: "Connect with a credential that the deployment accepts.",
  "permission-denied": "Ask for a credential that allows this.",
  unavailable: "Try again later.",
  "deadline-exceeded": "Try again later.",
  "resource-exhausted": "Try again later.",
  unknown: "Check the address of the deployment.",
};

const PUBLISH_ADVICE: Partial<Record<GrpcStatusCode, string>> = {
  aborted:
    "The identity history has changed: read the inbox's identity topic, rebuild the update on top of it, and publish again.",
  "out-of-range":
    "The envelopes may have been stored. Do not retry this publish: call `settle` to find out what happened to each one.",
  unavailable: "The envelopes may have been stored: publish the same ones again, or call `settle` to find out.",
  "deadline-exceeded": "The envelopes may have been stored: publish the same ones again, or call `settle` to find out.",
};

/** Converts a failed call to a `ConclaveError` whose message includes advice for the caller. */
export function backendError(method: string, failure: CallFailure): ConclaveError {
  const { status } = failure;
  const advice = status.isFromServer
    ? ADVICE[status.code]
    : status.awaitsCredential
      ? "Nothing was sent."
      : NO_RESPONSE_ADVICE;
  return new ConclaveError(toErrorCode(status), formatErrorMessage(method, status, advice), {
    retryable: isRetryable(status),
    cause: status.cause,
  });
}

/** Converts a failed publish to a `PublishError` whose message includes advice for the caller. */
export function publishError(failure: CallFailure): PublishError {
  const { status } = failure;
  const rejection = status.code === "invalid-argument" ? parsePublishRejection(status) : undefined;
  const advice = status.isFromServer
    ? (PUBLISH_ADVICE[status.code] ?? ADVICE[status.code])
    : PUBLISH_ADVICE.unavailable;
  return new PublishError(toErrorCode(status), formatErrorMessage("Publish", status, advice), {
    // Only these two statuses, when sent by the deployment itself, prove that nothing was stored (API-224).
    isRejected: status.isFromServer && (status.code === "invalid-argument" || status.code === "aborted"),
    reason: rejection?.reason,
    index: rejection?.index,
    retryable: isRetryable(status),
    cause: status.cause,
  });
}

function toErrorCode({ code }: CallStatus): ErrorCode {
  if (code === "cancelled") return "unavailable";
  // The Backend API does not use these statuses, so report them as `unknown`. The error message still shows the
  // original status.
  return code === "ok" || code === "data-loss" || code === "failed-precondition" ? "unknown" : code;
}

function formatErrorMessage(method: string, status: CallStatus, advice: string | undefined): string {
  return `${method} failed (${formatStatus(status).replace(/\.$/, "")})${advice === undefined ? "" : `. ${advice}`}`;
}

interface PublishRejection {
  readonly reason: PublishErrorReason;
  readonly index: number | undefined;
}

/**
 * Returns the reason and envelope index from the `PublishError` in a status's details, or `undefined` if that detail is
 * missing or malformed.
 */
function parsePublishRejection(status: CallStatus): PublishRejection | undefined {
  const detail = findStatusDetail(status, PublishErrorSchema);
  if (detail === undefined) return undefined;
  const reason = enumName(PublishError_Reason, detail.reason);
  return { reason: typeof reason === "number" ? "unspecified" : reason, index: detail.index };
}
