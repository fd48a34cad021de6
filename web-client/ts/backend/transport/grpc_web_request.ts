/**
 * Sends one gRPC-Web request and yields the response's messages, followed by its status. The request travels over an
 * open WebSocket if possible and over `fetch` otherwise, and callers see no difference.
 */
import { abortable } from "../../rules/util/abort.js";
import { describeError } from "../../rules/util/foreign_error.js";
import { type CallerIdentity, identityHeaders } from "./credential.js";
import { type ResponseItem, FrameReader, ROUTER_INSTANCE } from "./frames.js";
import type { HttpSender } from "./http_sender.js";
import type { SocketCalls } from "./socket_calls.js";
import { CallFailure, type CallStatus, statusFromResponseHead, localStatus } from "./status.js";

/**
 * The header that restricts a publish to one Router instance, which identifies the backend's current message ordering
 * and changes when the backend is restored.
 */
const EXPECTED_ROUTER_INSTANCE = "conclave-expected-router-instance";

export interface RequestOptions extends CallerIdentity {
  readonly http: HttpSender;
  /** An open WebSocket to send the call on, if possible, instead of using HTTP. */
  readonly socket?: SocketCalls | undefined;
  /** Receives the deployment's time, in seconds since the Unix epoch. */
  readonly onTime?: ((seconds: number) => void) | undefined;
  /** How long the server may take, in milliseconds. */
  readonly timeoutMs?: number | undefined;
  readonly expectedRouterInstance?: string | undefined;
  readonly signal: AbortSignal;
}

/** A response whose headers have arrived. */
export interface ResponseStream {
  readonly routerInstance: string | undefined;
  /**
   * The response's messages, followed by its final status. The body is read to the end before the status is yielded, so
   * that the HTTP connection can be reused.
   */
  readonly items: AsyncGenerator<ResponseItem, undefined>;
}

/**
 * Sends one framed message, and resolves when the response headers arrive.
 *
 * @throws {@link CallFailure} if no response arrives, in which case the outcome of the call is unknown.
 */
export async function sendRequest(
  path: string,
  body: Uint8Array<ArrayBuffer>,
  options: RequestOptions,
): Promise<ResponseStream> {
  const { http, socket, onTime, timeoutMs, expectedRouterInstance, signal } = options;
  const fields = identityHeaders(options);
  if (timeoutMs !== undefined) fields["grpc-timeout"] = `${Math.ceil(timeoutMs)}m`;
  if (expectedRouterInstance !== undefined) fields[EXPECTED_ROUTER_INSTANCE] = expectedRouterInstance;
  const unreachableStatus = (cause: unknown): CallStatus => {
    const reason = describeError(cause, [options.token, options.proof, ...http.secrets]);
    return localStatus("unavailable", `the deployment cannot be reached: ${reason}`, cause);
  };
  const sendOverHttp = (): Promise<Response> => {
    // Use `abortable`, because a custom `fetch` may ignore the signal.
    const sent = abortable(http.send(path, fields, body, signal), signal);
    return socket?.observe(sent) ?? sent;
  };
  try {
    const socketResponse = socket && (await abortable(socket.call(path, fields, body), signal));
    const response = socketResponse ?? (await sendOverHttp());
    const now = Number(response.headers.get("conclave-now"));
    if (now > 0) onTime?.(now);
    const items = parseResponseBody(
      statusFromResponseHead(response),
      "pieces" in response ? response.pieces : readChunks(response),
      unreachableStatus,
    );
    return { routerInstance: response.headers.get(ROUTER_INSTANCE) ?? undefined, items };
  } catch (cause) {
    throw new CallFailure(unreachableStatus(cause));
  }
}

/** Yields the chunks of a response body. Uses a reader because Safari does not support async iteration over a body. */
async function* readChunks(response: Response): AsyncGenerator<Uint8Array> {
  const body = response.body?.getReader();
  for (let piece = await body?.read(); piece?.done === false; piece = await body?.read()) yield piece.value;
}

/**
 * Parses a response body and yields its messages, followed by the final status. If the response headers already
 * determined a status, pass it as `end`, and the body is drained without being parsed.
 */
async function* parseResponseBody(
  end: CallStatus | undefined,
  pieces: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
  unreachableStatus: (cause: unknown) => CallStatus,
): AsyncGenerator<ResponseItem, undefined> {
  const frames = new FrameReader();
  try {
    for await (const piece of pieces) {
      if (end !== undefined) continue;
      for (const item of frames.push(piece)) {
        if ("message" in item) yield item;
      }
    }
  } catch (cause) {
    const known = end ?? frames.finish();
    yield { end: known.isFromServer ? known : unreachableStatus(cause) };
    return;
  }
  yield { end: end ?? frames.finish() };
}
