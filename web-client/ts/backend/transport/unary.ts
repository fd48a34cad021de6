/** Performs a single attempt of a unary call: sends the request and expects exactly one message before the deadline. */
import type { Bytes } from "../../rules/util/bytes.js";
import { startTimer } from "../../time/timer.js";
import { sendRequest, type RequestOptions, type ResponseStream } from "./grpc_web_request.js";
import { CallFailure, localStatus } from "./status.js";

/** The response to a unary call. */
export interface UnaryResponse {
  readonly message: Uint8Array;
  /** The id of the Router instance that responded, if the response included it. */
  readonly routerInstance: string | undefined;
}

/**
 * Sends a unary request once, without retrying, and returns its response.
 *
 * @throws {@link CallFailure}, or the signal's reason.
 */
export async function sendUnary(
  path: string,
  body: Bytes,
  options: Omit<RequestOptions, "signal"> & { readonly timeoutMs: number },
  signal: AbortSignal | undefined,
): Promise<UnaryResponse> {
  const { timeoutMs } = options;
  const abort = new AbortController();
  const stop = () => abort.abort(signal?.reason);
  let isLate = false;
  const cancelDeadline = startTimer(() => {
    isLate = true;
    abort.abort();
  }, timeoutMs);
  signal?.addEventListener("abort", stop);
  try {
    signal?.throwIfAborted();
    return await readUnaryResponse(await sendRequest(path, body, { ...options, signal: abort.signal }));
  } catch (thrown) {
    signal?.throwIfAborted();
    if (isLate) throw new CallFailure(localStatus("deadline-exceeded", `no response within ${timeoutMs} ms`));
    throw thrown;
  } finally {
    cancelDeadline();
    signal?.removeEventListener("abort", stop);
  }
}

async function readUnaryResponse({ routerInstance, items }: ResponseStream): Promise<UnaryResponse> {
  let messages = 0;
  let message = new Uint8Array();
  for await (const item of items) {
    if ("message" in item) {
      messages += 1;
      message = item.message as Bytes;
      continue;
    }
    if (item.end.code !== "ok") throw new CallFailure(item.end, routerInstance);
  }
  if (messages === 1) return { message, routerInstance };
  throw new CallFailure(localStatus("internal", `expected one response message, got ${messages}`), routerInstance);
}
