/**
 * A status code does not say which limit or rule has refused a call, or how long to wait. This reads that from the status's typed
 * details.
 */
import { type DescMessage, ErrorInfoSchema, type MessageShape, RetryInfoSchema, StatusSchema } from "./protobuf.js";
import type { End } from "./status.js";
import { decode } from "./wire.js";

/** Returns the detail of a message type, if there is one and it decodes. */
export function detailOf<Schema extends DescMessage>(end: End, schema: Schema): MessageShape<Schema> | undefined {
  try {
    const { details } = decode(StatusSchema, end.details);
    const detail = details.find(({ typeUrl }) => typeUrl.endsWith(`/${schema.typeName}`));
    return detail && decode(schema, detail.value);
  } catch {
    // Expected: the error of `decode` for malformed details. The status is reported without them.
    return undefined;
  }
}

/** The milliseconds that a rate limit tells the caller to wait, or `undefined` if no rate limit ended the call. */
export function limitDelayOf(end: End): number | undefined {
  if (end.code !== "resource-exhausted") return undefined;
  const delay = detailOf(end, RetryInfoSchema)?.retryDelay;
  if (delay === undefined) return undefined;
  const seconds = Number(delay.seconds);
  const isValid = Number.isSafeInteger(seconds) && seconds >= 0 && delay.nanos >= 0;
  return isValid ? seconds * 1_000 + Math.ceil(delay.nanos / 1e6) : undefined;
}

/** The name of the limit that ended the call (RATE-040). */
export function limitCategoryOf(end: End): string {
  return detailOf(end, ErrorInfoSchema)?.metadata.find(({ key }) => key === "category")?.value ?? "unknown";
}

/** Whether the deployment refused the agent's proof, and not the credential. */
export function isProofRefused(end: End): boolean {
  return reasonOf(end) === "AGENT_PROOF_REFUSED";
}

/** Whether the deployment refused the call because the agent is a retired device. */
export function isDeviceRetired(end: End): boolean {
  return end.code === "permission-denied" && reasonOf(end) === "DEVICE_RETIRED";
}

function reasonOf(end: End): string | undefined {
  return detailOf(end, ErrorInfoSchema)?.reason;
}
