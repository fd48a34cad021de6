/**
 * To get pushes, an agent must tell the backend where to send them, and for which topics. These are the RPCs for that, and their errors:
 * XMTP's `NotificationService` (PUSH-200), and `WebPushService` for browsers. The ids refer to XMTP's specification of push.
 */
import { callOnce, type Rpc } from "../../backend/calls.js";
import { withDeadline } from "../../time/timer.js";
import type { Table } from "../../transport/wire.js";
import { ConclaveError } from "../../../rules/errors.js";
import type { Connection } from "../../transport/connection.js";
import { type Code, explain, unexpectedEnd } from "../../transport/status.js";

/** How long a call may take, including its wait for a rate limit (PUSH-240). */
const CALL_MS = 30_000;

const NOTIFICATION = "/xmtp.backend.v1.NotificationService/";
const WEB_PUSH = "/conclave.push.v1.WebPushService/";

const ofRecipient = (path: string, fields: Table["fields"]): Rpc => ({
  path,
  request: { fields: { id: [1, "bytes"], secret: [2, "bytes"], ...fields } },
  response: { fields: { topicCount: [1, "safe"] } },
});

export const GET_KEY: Rpc = {
  path: `${WEB_PUSH}GetKey`,
  request: { fields: {} },
  response: { fields: { key: [1, "bytes"] } },
};
export const REGISTER_BROWSER = ofRecipient(`${WEB_PUSH}Register`, {
  url: [3, "string"],
  p256dh: [4, "bytes"],
  auth: [5, "bytes"],
  title: [6, "string"],
  navigate: [7, "string"],
});
export const REGISTER_WEBHOOK = ofRecipient(`${NOTIFICATION}Register`, {
  http: [5, { fields: { url: [1, "string"], signingKey: [2, "bytes"] } }],
});
export const UNREGISTER = ofRecipient(`${NOTIFICATION}Unregister`, {});
export const UPDATE = ofRecipient(`${NOTIFICATION}UpdateSubscriptions`, {
  adds: [3, { fields: { topic: [1, "bytes"], epochBase: [2, "safe"], keys: [3, "bytes", "repeated"] } }, "repeated"],
  removes: [4, "bytes", "repeated"],
});

/** Calls an RPC once, unless `closed` aborts first. Rejects with a `CallFailure`, or with an abort reason. */
export async function callPush(connection: Connection, closed: AbortSignal, rpc: Rpc, value: object): Promise<unknown> {
  closed.throwIfAborted();
  const late = () => new Error("there was no answer in time");
  return withDeadline({ ms: CALL_MS, late }, closed, (signal) => callOnce(connection, rpc, value, { signal }));
}

/** The status that the deployment itself has answered; `undefined` for any other failure. */
export function statusOf(thrown: unknown): Code | undefined {
  const { code, isFromServer } = unexpectedEnd(thrown);
  return isFromServer ? code : undefined;
}

/** The error for a failed call. Only the statuses of PUSH-262 and a refused credential are final. */
export function pushError(cause: unknown): ConclaveError {
  const end = unexpectedEnd(cause);
  const error = (code: ConclaveError["code"], what: string, retryable = false) =>
    new ConclaveError(code, `${what}: ${explain(end)}`, { retryable });
  if (end.awaitsCredential) return error("credential-failed", "push needs a credential", true);
  switch (statusOf(cause)) {
    case "unauthenticated":
      return error("unauthenticated", "push needs a credential");
    case "failed-precondition":
    case "unimplemented":
    case "permission-denied":
      return error("unimplemented", "the deployment does not offer this kind of push");
    case "invalid-argument":
    case "out-of-range":
      return error("invalid-argument", "the deployment refuses this target");
    case "resource-exhausted":
      return error("resource-exhausted", "the deployment has no room for this target", true);
    default:
      return error("network-unavailable", "the deployment can not be reached for push", true);
  }
}
