/** Typed unary calls to the backend, with retries and with batching to fit the deployment's limits. */
import type { CallOptions, Connection } from "../transport/connection.js";
import { type Table } from "./wire.js";
/** An RPC's path and message types. */
export interface Rpc {
  readonly path: string;
  readonly request: Table;
  readonly response: Table;
}
/**
 * Calls an RPC, and retries retryable failures with the same bytes, for up to five attempts.
 *
 * @throws {@link CallFailure}, or the signal's reason.
 */
export declare function call(connection: Connection, rpc: Rpc, value: unknown, options: CallOptions): Promise<unknown>;
/** Like {@link call}, for a caller that does its own retries. */
export declare function callOnce(
  connection: Connection,
  rpc: Rpc,
  value: unknown,
  options: CallOptions,
): Promise<unknown>;
/**
 * Splits values, in order, into groups of at most `count` values and `bytes` encoded bytes. A larger value gets its own
 * group.
 */
export declare function groups<T>(
  values: Iterable<T>,
  count: number,
  bytes: number,
  bytesOf: (value: T) => number,
): Generator<readonly T[], undefined>;
