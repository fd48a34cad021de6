/**
 * Helpers for unary calls to the backend: retrying transient failures, and splitting requests into batches that fit the
 * deployment's limits.
 */
import type { UnaryOptions, Connection } from "./transport/connection.js";
import { rateLimitDelayMs } from "./transport/status_details.js";
import type { DescMessage, DescMethod, MessageInitShape, MessageShape } from "./transport/protobuf.js";
import { backoffDelayMs, isRetryable } from "./transport/retry.js";
import { CallFailure, localStatus } from "./transport/status.js";
import { decode, encode, rpcPath, WireError } from "./transport/wire.js";

const ATTEMPTS_MAX = 5;

/** The maximum encoded size of a topic in a request, including its prefix. */
export const TOPIC_BYTES_MAX = 40;

/** A unary RPC: its path, and the functions that encode its request and decode its response. */
export interface Rpc<Request, Response> {
  readonly path: string;
  encode(request: Request): Uint8Array;
  /**
   * Decodes a response message.
   *
   * @throws {@link WireError}
   */
  decode(bytes: Uint8Array): Response;
}

/**
 * Creates an `Rpc` for a method of a generated service. `read` converts the decoded response, and may throw a
 * {@link WireError} to reject it.
 */
export function defineRpc<Input extends DescMessage, Output extends DescMessage, Response>(
  method: Omit<DescMethod, "input" | "output"> & { input: Input; output: Output },
  read: (response: MessageShape<Output>) => Response,
): Rpc<MessageInitShape<Input>, Response> {
  return {
    path: rpcPath(method),
    encode: (request) => encode(method.input, request),
    decode: (bytes) => read(decode(method.output, bytes)),
  };
}

/**
 * Calls an RPC, and retries retryable failures with the same bytes, for up to five attempts.
 *
 * @throws {@link CallFailure}, or the signal's reason.
 */
export async function call<Request, Response>(
  connection: Connection,
  rpc: Rpc<Request, Response>,
  value: NoInfer<Request>,
  options: UnaryOptions,
): Promise<Response> {
  const request = rpc.encode(value);
  for (let attempt = 1; ; attempt += 1) {
    const pause = connection.createRetryDelay();
    try {
      return await send(connection, rpc, request, options);
    } catch (thrown) {
      if (!(thrown instanceof CallFailure) || attempt === ATTEMPTS_MAX || !isRetryable(thrown.status)) throw thrown;
      // `Connection.unary` has already used up its retries for this rate limit.
      if (rateLimitDelayMs(thrown.status) !== undefined) throw thrown;
      await pause(backoffDelayMs(attempt), options.signal);
    }
  }
}

/** Calls an RPC without the retry loop of {@link call}, for callers that handle retries themselves. */
export function callOnce<Request, Response>(
  connection: Connection,
  rpc: Rpc<Request, Response>,
  value: NoInfer<Request>,
  options: UnaryOptions,
): Promise<Response> {
  return send(connection, rpc, rpc.encode(value), options);
}

async function send<Response>(
  connection: Connection,
  rpc: Rpc<never, Response>,
  request: Uint8Array,
  options: UnaryOptions,
): Promise<Response> {
  const { message } = await connection.unary(rpc.path, request, options);
  try {
    return rpc.decode(message);
  } catch (cause) {
    if (!(cause instanceof WireError)) throw cause;
    throw new CallFailure(localStatus("internal", `failed to decode the response: ${cause.message}`, cause));
  }
}

/**
 * Splits values, in order, into groups of at most `count` values and `bytes` encoded bytes. A value larger than `bytes`
 * gets a group of its own.
 */
export function* splitIntoBatches<T>(
  values: Iterable<T>,
  count: number,
  bytes: number,
  encodedSize: (value: T) => number,
): Generator<readonly T[], undefined> {
  let group: T[] = [];
  let used = 0;
  for (const value of values) {
    const length = encodedSize(value);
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
