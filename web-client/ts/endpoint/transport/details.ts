/**
 * A status code does not say which limit or rule has refused a call, or how long to wait. This reads that from the status's typed
 * details.
 */
import { decode, type Table } from "./wire.js";
import type { End } from "./status.js";

/** `google.rpc.Status`. */
export const status: Table = {
  fields: {
    code: [1, "uint32"],
    message: [2, "string"],
    details: [3, { fields: { typeUrl: [1, "string"], value: [2, "bytes"] } }, "repeated"],
  },
};

const ERROR_INFO: Table = { fields: { reason: [1, "string"] } };
const LIMIT_INFO: Table = { fields: { entry: [3, { fields: { key: [1, "string"], value: [2, "string"] } }] } };
const RETRY_INFO: Table = { fields: { delay: [1, { fields: { seconds: [1, "safe"], nanos: [2, "uint32"] } }] } };

/** Returns the detail of the message type `name`, if there is one and it decodes. */
export function detailOf<Detail>(end: End, name: string, table: Table): Detail | undefined {
  try {
    const { details } = decode(status, end.details) as { details: { typeUrl: string; value: Uint8Array }[] };
    const detail = details.find(({ typeUrl }) => typeUrl.endsWith(`/${name}`));
    return detail === undefined ? undefined : (decode(table, detail.value) as Detail);
  } catch {
    // Expected: the error of `decode` for malformed details. The status is reported without them.
    return undefined;
  }
}

/** The milliseconds that a rate limit tells the caller to wait, or `undefined` if no rate limit ended the call. */
export function limitDelayOf(end: End): number | undefined {
  if (end.code !== "resource-exhausted") return undefined;
  const delay = detailOf<{ delay?: { seconds: number; nanos: number } }>(
    end,
    "google.rpc.RetryInfo",
    RETRY_INFO,
  )?.delay;
  return delay === undefined ? undefined : delay.seconds * 1_000 + Math.ceil(delay.nanos / 1e6);
}

/** The name of the limit that ended the call. A limit's `ErrorInfo` has no other metadata (RATE-040). */
export function limitCategoryOf(end: End): string {
  const entry = detailOf<{ entry?: { key: string; value: string } }>(end, "google.rpc.ErrorInfo", LIMIT_INFO)?.entry;
  return entry?.key === "category" ? entry.value : "unknown";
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
  return detailOf<{ reason: string }>(end, "google.rpc.ErrorInfo", ERROR_INFO)?.reason;
}
