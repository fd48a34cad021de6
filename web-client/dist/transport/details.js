/** Reads the typed details of a status. */
import { status } from "../backend/tables.js";
import { decode } from "../backend/wire.js";
const ERROR_INFO = { fields: { reason: [1, "string"] } };
const LIMIT_INFO = { fields: { entry: [3, { fields: { key: [1, "string"], value: [2, "string"] } }] } };
const RETRY_INFO = { fields: { delay: [1, { fields: { seconds: [1, "safe"], nanos: [2, "uint32"] } }] } };
/** Returns the detail of the message type `name`, if there is one and it decodes. */
export function detailOf(end, name, table) {
  try {
    const { details } = decode(status, end.details);
    const detail = details.find(({ typeUrl }) => typeUrl.endsWith(`/${name}`));
    return detail === undefined ? undefined : decode(table, detail.value);
  } catch {
    return undefined;
  }
}
/** The milliseconds that a rate limit tells the caller to wait, or `undefined` if no rate limit ended the call. */
export function limitDelayOf(end) {
  if (end.code !== "resource-exhausted") return undefined;
  const delay = detailOf(end, "google.rpc.RetryInfo", RETRY_INFO)?.delay;
  return delay === undefined ? undefined : delay.seconds * 1_000 + Math.ceil(delay.nanos / 1e6);
}
/** The name of the limit that ended the call. A limit's `ErrorInfo` has no other metadata (RATE-040). */
export function limitCategoryOf(end) {
  const entry = detailOf(end, "google.rpc.ErrorInfo", LIMIT_INFO)?.entry;
  return entry?.key === "category" ? entry.value : "unknown";
}
/** Whether the deployment refused the agent's proof, and not the credential. */
export function isProofRefused(end) {
  return reasonOf(end) === "AGENT_PROOF_REFUSED";
}
/** Whether the deployment refused the call because the agent is a retired device. */
export function isDeviceRetired(end) {
  return end.code === "permission-denied" && reasonOf(end) === "DEVICE_RETIRED";
}
function reasonOf(end) {
  return detailOf(end, "google.rpc.ErrorInfo", ERROR_INFO)?.reason;
}
