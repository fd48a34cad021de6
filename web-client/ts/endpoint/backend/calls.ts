/**
 * A call to the backend can fail for a moment, or be larger than the deployment allows. This retries unary calls, and splits them into
 * batches that fit.
 */
import type { CallOptions, Connection } from "../transport/connection.js";
import { limitDelayOf } from "../transport/details.js";
import { delayAfter, isRetryable } from "../transport/retry.js";
import { CallFailure, localEnd } from "../transport/status.js";
import { decode, encode, type Table, WireError } from "../transport/wire.js";

const ATTEMPTS_MAX = 5;

/** The maximum encoded size of a topic in a request, including its prefix. */
export const TOPIC_BYTES_MAX = 40;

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
export async function call(connection: Connection, rpc: Rpc, value: unknown, options: CallOptions): Promise<unknown> {
  const request = encode(rpc.request, value);
  for (let attempt = 1; ; attempt += 1) {
    const pause = connection.nextPause();
    try {
      return await send(connection, rpc, request, options);
    } catch (thrown) {
      if (!(thrown instanceof CallFailure) || attempt === ATTEMPTS_MAX || !isRetryable(thrown.end)) throw thrown;
      // The connection has already waited for this limit as often as it may.
      if (limitDelayOf(thrown.end) !== undefined) throw thrown;
      await pause(delayAfter(attempt), options.signal);
    }
  }
}

/** Like {@link call}, for a caller that does its own retries. */
export function callOnce(connection: Connection, rpc: Rpc, value: unknown, options: CallOptions): Promise<unknown> {
  return send(connection, rpc, encode(rpc.request, value), options);
}

async function send(connection: Connection, rpc: Rpc, request: Uint8Array, options: CallOptions): Promise<unknown> {
  const { message } = await connection.unary(rpc.path, request, options);
  try {
    return decode(rpc.response, message);
  } catch (cause) {
    if (!(cause instanceof WireError)) throw cause;
    throw new CallFailure(localEnd("internal", `the answer does not decode: ${cause.message}`, cause));
  }
}

/**
 * Splits values, in order, into groups of at most `count` values and `bytes` encoded bytes. A larger value gets its own
 * group.
 */
export function* groups<T>(
  values: Iterable<T>,
  count: number,
  bytes: number,
  bytesOf: (value: T) => number,
): Generator<readonly T[], undefined> {
  let group: T[] = [];
  let used = 0;
  for (const value of values) {
    const length = bytesOf(value);
    if (group.length > 0 && (group.length >= count || used + length > bytes)) {
      yield group;
      group = [];
      used = 0;
    }
    group.push(value);
    used += length;
  }
  if (group.length > 0) yield group;
}
