import { type Caller } from "./credential.js";
import { type Arrival } from "./frames.js";
import type { HttpSender } from "./http_sender.js";
import type { SocketCalls } from "./socket_calls.js";
export interface RequestOptions extends Caller {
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
  readonly arrivals: AsyncGenerator<Arrival, undefined>;
}
/**
 * Sends one framed message.
 *
 * @throws {@link CallFailure} when no response begins; the outcome of the call is then unknown.
 */
export declare function request(
  path: string,
  body: Uint8Array<ArrayBuffer>,
  options: RequestOptions,
): Promise<ResponseStream>;
