/** Sends gRPC-Web requests with `fetch` and reads their responses. */
import { abortable } from "../abort.js";
import type { Caller } from "./credential.js";
import { type Arrival, FrameReader } from "./frames.js";
import type { HttpSettings } from "./http_options.js";
import { CallFailure, localEnd, type End, endOfHead } from "./status.js";

/** Names the Router instance that answered. */
const ROUTER_INSTANCE = "conclave-router-instance";
/** The header that restricts a publish to one Router instance. */
const EXPECTED_ROUTER_INSTANCE = "conclave-expected-router-instance";

export interface RequestOptions extends Caller {
  readonly http: HttpSettings;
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
  readonly arrivals: AsyncGenerator<Arrival, undefined>;
}

/**
 * Sends one framed message.
 *
 * @throws {@link CallFailure} when no response begins; the outcome of the call is then unknown.
 */
export async function request(
  url: string,
  body: Uint8Array<ArrayBuffer>,
  { http, token, proof, onTime, timeoutMs, expectedRouterInstance, signal }: RequestOptions,
): Promise<ResponseStream> {
  const type = "application/grpc-web+proto";
  const headers: Record<string, string> = { ...http.headers, "content-type": type, accept: type, "x-grpc-web": "1" };
  if (timeoutMs !== undefined) headers["grpc-timeout"] = `${Math.ceil(timeoutMs)}m`;
  if (token !== undefined) headers["authorization"] = `Bearer ${token}`;
  if (proof !== undefined) headers["conclave-agent"] = proof;
  if (expectedRouterInstance !== undefined) headers[EXPECTED_ROUTER_INSTANCE] = expectedRouterInstance;
  // Browsers refuse a `fetch` that is called as a method of another object.
  const { fetch: send = fetch, credentials } = http;
  const redirect = http.headers === undefined ? "follow" : "manual";
  try {
    // The caller's own `fetch` may ignore the signal.
    const sent = Promise.resolve(send(url, { method: "POST", headers, body, credentials, redirect, signal }));
    const response = await abortable(sent, signal);
    const now = Number(response.headers.get("conclave-now"));
    if (now > 0) onTime?.(now);
    return { routerInstance: response.headers.get(ROUTER_INSTANCE) ?? undefined, arrivals: read(response) };
  } catch (cause) {
    throw new CallFailure(lost(cause));
  }
}

async function* read(response: Response): AsyncGenerator<Arrival, undefined> {
  const end = endOfHead(response);
  const frames = new FrameReader();
  try {
    const body = response.body?.getReader();
    for (let piece = await body?.read(); piece?.done === false; piece = await body?.read()) {
      if (end !== undefined) continue;
      for (const arrival of frames.push(piece.value)) {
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

function lost(cause: unknown): End {
  return localEnd("unavailable", `the deployment can not be reached: ${String(cause)}`, cause);
}
