/** The RPCs of push: `NotificationService` (PUSH-200), and `WebPushService` for browsers. */
import { type Rpc } from "../../backend/calls.js";
import { PushError } from "../../errors.js";
import type { Connection } from "../../transport/connection.js";
import { type Code } from "../../transport/status.js";
export declare const GET_KEY: Rpc;
export declare const REGISTER_BROWSER: Rpc;
export declare const REGISTER_WEBHOOK: Rpc;
export declare const UNREGISTER: Rpc;
export declare const UPDATE: Rpc;
/** Calls an RPC once, unless `closed` aborts first. Rejects with a `CallFailure`, or with an abort reason. */
export declare function callPush(
  connection: Connection,
  closed: AbortSignal,
  rpc: Rpc,
  value: object,
): Promise<unknown>;
/** The status that the deployment itself has answered; `undefined` for any other failure. */
export declare function statusOf(thrown: unknown): Code | undefined;
/** The error for a failed call. Only the statuses of PUSH-262 and a refused credential are final. */
export declare function pushError(cause: unknown): PushError;
