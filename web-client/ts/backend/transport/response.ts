/**
 * A request travels on an open WebSocket if it can, and otherwise with `fetch`. This hides the difference: it sends one gRPC-Web request,
 * and yields the response's messages and then its status.
 */
import { abortable } from "../../rules/util/abort.js";
import { describeError } from "../../rules/util/foreign_error.js";
import { type CallerIdentity, identityHeaders } from "./credential.js";
import { type ResponseItem, FrameReader, ROUTER_INSTANCE } from "./frames.js";
import type { HttpSender } from "./http_sender.js";
import type { SocketCalls } from "./socket_calls.js";
import { CallFailure, type End, endOfHead, localEnd } from "./status.js";

/** The header that restricts a publish to one *Router instance*: the id of the backend's order of messages, which a restore changes. */
const EXPECTED_ROUTER_INSTANCE = "conclave-expected-router-instance";

export interface RequestOptions extends CallerIdentity {
  readonly http: HttpSender;
  /** Carries the call if it can. */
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
  /** The messages, then the end. The body is read to its end, so that its connection is used again. */
  readonly arrivals: AsyncGenerator<ResponseItem, undefined>;
}

/**
 * Sends one framed message.
 *
 * @throws {@link CallFailure} when no response begins; the outcome of the call is then unknown.
 */
export async function request(
  path: string,
  body: Uint8Array<ArrayBuffer>,
  options: RequestOptions,
): Promise<ResponseStream> {
  const { http, socket, onTime, timeoutMs, expectedRouterInstance, signal } = options;
  const fields = identityHeaders(options);
  if (timeoutMs !== undefined) fields["grpc-timeout"] = `${Math.ceil(timeoutMs)}m`;
  if (expectedRouterInstance !== undefined) fields[EXPECTED_ROUTER_INSTANCE] = expectedRouterInstance;
  const lost = (cause: unknown): End => {
    const reason = describeError(cause, [options.token, options.proof, ...http.secrets]);
    return localEnd("unavailable", `the deployment can not be reached: ${reason}`, cause);
  };
  try {
    const answer = socket && (await abortable(socket.call(path, fields, body), signal));
    // The caller's own `fetch` may ignore the signal.
    const response = answer ?? (await abortable(http.send(path, fields, body, signal), signal));
    const now = Number(response.headers.get("conclave-now"));
    if (now > 0) onTime?.(now);
    const arrivals = read(endOfHead(response), "pieces" in response ? response.pieces : piecesOf(response), lost);
    return { routerInstance: response.headers.get(ROUTER_INSTANCE) ?? undefined, arrivals };
  } catch (cause) {
    throw new CallFailure(lost(cause));
  }
}

/** Safari cannot iterate over a body. */
async function* piecesOf(response: Response): AsyncGenerator<Uint8Array> {
  const body = response.body?.getReader();
  for (let piece = await body?.read(); piece?.done === false; piece = await body?.read()) yield piece.value;
}

/** `end` is the status that the response's head gave, if it gave one. */
async function* read(
  end: End | undefined,
  pieces: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
  lost: (cause: unknown) => End,
): AsyncGenerator<ResponseItem, undefined> {
  const frames = new FrameReader();
  try {
    for await (const piece of pieces) {
      if (end !== undefined) continue;
      for (const arrival of frames.push(piece)) {
        if ("message" in arrival) yield arrival;
      }
    }
  } catch (cause) {
    const known = end ?? frames.finish();
    yield { end: known.isFromServer ? known : lost(cause) };
    return;
  }
  yield { end: end ?? frames.finish() };
}
