/**
 * The RPCs with which an agent tells the backend where to send pushes and for which topics, and the mapping of their
 * errors: XMTP's `NotificationService` (PUSH-200), and `WebPushService` for browsers. Requirement ids refer to XMTP's
 * push specification.
 */
import { callOnce, type Rpc, defineRpc } from "../../backend/calls.js";
import { withDeadline } from "../../time/timer.js";
import { ConclaveError } from "../../rules/errors.js";
import type { Connection } from "../../backend/transport/connection.js";
import { NotificationService, WebPushService } from "../../backend/transport/protobuf.js";
import { type GrpcStatusCode, formatStatusWithAdvice, statusFromThrown } from "../../backend/transport/status.js";
import { toSafeInteger } from "../../backend/transport/wire.js";

/** The timeout for a push RPC, including any time spent waiting on a rate limit (PUSH-240). */
const CALL_MS = 30_000;

export const GET_KEY = defineRpc(WebPushService.method.getKey, ({ publicKey }) => new Uint8Array(publicKey));
export const REGISTER_BROWSER = defineRpc(WebPushService.method.register, () => undefined);
export const REGISTER_WEBHOOK = defineRpc(NotificationService.method.register, () => undefined);
export const UNREGISTER = defineRpc(NotificationService.method.unregister, () => undefined);
/** The `UpdateSubscriptions` RPC, which returns the number of topics that the recipient is subscribed to afterwards. */
export const UPDATE = defineRpc(NotificationService.method.updateSubscriptions, ({ topicCount }) =>
  toSafeInteger(topicCount),
);

/**
 * Calls a push RPC once, with a timeout, and cancels it if `closed` aborts. Rejects with a `CallFailure` or with the
 * abort reason.
 */
export async function callPush<Request, Response>(
  connection: Connection,
  closed: AbortSignal,
  rpc: Rpc<Request, Response>,
  value: NoInfer<Request>,
): Promise<Response> {
  closed.throwIfAborted();
  const late = () => new Error("the request timed out");
  return withDeadline({ ms: CALL_MS, late }, closed, (signal) => callOnce(connection, rpc, value, { signal }));
}

/**
 * Returns the status code of a failed call if it came from the deployment itself, or `undefined` for any other failure.
 */
export function serverStatusCode(thrown: unknown): GrpcStatusCode | undefined {
  const { code, isFromServer } = statusFromThrown(thrown);
  return isFromServer ? code : undefined;
}

/**
 * Converts the failure of a push RPC to a `ConclaveError`. Only the statuses listed in PUSH-262 and a rejected
 * credential are final; all other errors are retryable.
 */
export function pushError(cause: unknown): ConclaveError {
  const end = statusFromThrown(cause);
  const error = (code: ConclaveError["code"], what: string, retryable = false) =>
    new ConclaveError(code, `${what}: ${formatStatusWithAdvice(end)}`, { retryable });
  if (end.awaitsCredential) return error("credential-failed", "push needs a credential", true);
  switch (serverStatusCode(cause)) {
    case "unauthenticated":
      return error("unauthenticated", "push needs a credential");
    case "failed-precondition":
    case "unimplemented":
    case "permission-denied":
      return error("unimplemented", "the deployment does not offer this kind of push");
    case "invalid-argument":
    case "out-of-range":
      return error("invalid-argument", "the deployment rejected this push target");
    case "resource-exhausted":
      return error("resource-exhausted", "the deployment has no capacity for this push target", true);
    default:
      return error("network-unavailable", "the deployment cannot be reached to set up push", true);
  }
}
