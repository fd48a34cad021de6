/**
 * Reads the typed details of a gRPC status, which reveal what the status code alone does not: which limit or rule
 * rejected a call, and how long to wait.
 */
import { type DescMessage, ErrorInfoSchema, type MessageShape, RetryInfoSchema, StatusSchema } from "./protobuf.js";
import type { CallStatus } from "./status.js";
import { decode } from "./wire.js";

/** Returns the status detail of type `schema`, or `undefined` if it is missing or malformed. */
export function findStatusDetail<Schema extends DescMessage>(
  status: CallStatus,
  schema: Schema,
): MessageShape<Schema> | undefined {
  try {
    const { details } = decode(StatusSchema, status.details);
    const detail = details.find(({ typeUrl }) => typeUrl.endsWith(`/${schema.typeName}`));
    return detail && decode(schema, detail.value);
  } catch {
    // Expected: `decode` throws if the details are malformed. The status is then reported without them.
    return undefined;
  }
}

/**
 * Returns the retry delay in milliseconds that a rate limit requested, or `undefined` if the call was not rate limited.
 */
export function rateLimitDelayMs(status: CallStatus): number | undefined {
  if (status.code !== "resource-exhausted") return undefined;
  const delay = findStatusDetail(status, RetryInfoSchema)?.retryDelay;
  if (delay === undefined) return undefined;
  const seconds = Number(delay.seconds);
  const isValid = Number.isSafeInteger(seconds) && seconds >= 0 && delay.nanos >= 0;
  return isValid ? seconds * 1_000 + Math.ceil(delay.nanos / 1e6) : undefined;
}

/** Returns the category of the limit that rejected the call, or `"unknown"` (RATE-040). */
export function rateLimitCategory(status: CallStatus): string {
  return findStatusDetail(status, ErrorInfoSchema)?.metadata.find(({ key }) => key === "category")?.value ?? "unknown";
}

/**
 * Returns whether the deployment rejected the agent's proof (its signed identity token), as opposed to the bearer
 * credential.
 */
export function isProofRejected(status: CallStatus): boolean {
  return errorReason(status) === "AGENT_PROOF_REFUSED";
}

/** Returns whether the deployment rejected the call because the agent is a retired device. */
export function isDeviceRetired(status: CallStatus): boolean {
  return status.code === "permission-denied" && errorReason(status) === "DEVICE_RETIRED";
}

function errorReason(status: CallStatus): string | undefined {
  return findStatusDetail(status, ErrorInfoSchema)?.reason;
}
