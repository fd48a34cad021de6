// Makes gRPC-Web calls to the deployment on behalf of one incoming call.
import { setTimeout as sleep } from "node:timers/promises";
import { Code, Flag, frame, readFrames, Status } from "./grpc.ts";
import type { MemoryLease } from "./memory.ts";
import { backendType, decode, encode, type Message, lookUpMethod } from "./schema.ts";

/**
 * How long after it arrives a call may keep waiting for a rate limit to clear. The SDK itself gives up after six
 * seconds of rejections.
 */
export const RETRY_TIMEOUT_MS = 50_000;

/** The incoming call that the bridge is serving. */
export interface Caller {
  /** Headers that let the deployment apply its limits and origin checks to the caller rather than the bridge. */
  readonly headers: Readonly<Record<string, string>>;
  readonly lease: MemoryLease;
  /** Aborts when the call is over. */
  readonly signal: AbortSignal;
}

/** Calls the deployment's methods by name, such as `QueryService/Query`. Failures are thrown as a {@link Status}. */
export class GrpcWebClient {
  readonly #url: string;
  readonly #caller: Caller;
  readonly #retryDeadline = performance.now() + RETRY_TIMEOUT_MS;

  constructor(url: string, caller: Caller) {
    this.#url = url.replace(/\/$/, "");
    this.#caller = caller;
  }

  /**
   * Makes a unary call. Retries after a rate limit, because the SDK ignores the retry delay. Other failures are left
   * for the SDK to retry.
   */
  async call(method: string, request: Message): Promise<Message> {
    for (let failures = 1; ; failures += 1) {
      try {
        const [response] = await Array.fromAsync(this.#responses(method, request, this.#caller.lease));
        if (response === undefined) throw new Status(Code.internal, "the deployment sent no response");
        return response;
      } catch (error) {
        if (!(error instanceof Status) || error.retryMs === undefined) throw error;
        if (performance.now() + error.retryMs > this.#retryDeadline) throw error;
        await this.backOff(failures, error);
      }
    }
  }

  /** Returns a function that opens a stream. The stream reads a frame only once the previous one has been consumed. */
  streamOpener(method: string): (request: Message) => AsyncGenerator<Message> {
    const lease = this.#caller.lease.openSiblingLease();
    const responses = (request: Message) => this.#responses(method, request, lease);
    return async function* (request) {
      lease.release();
      for await (const response of responses(request)) {
        yield response;
        lease.release();
      }
    };
  }

  /** Backs off before a retry, with jitter to spread out callers that failed together. Rejects if the call ends. */
  backOff(failures: number, { retryMs = 0 }: Status): Promise<void> {
    const backOffMs = Math.min(100 * 2 ** failures, 5_000) * (0.5 + Math.random() / 2);
    return sleep(Math.min(retryMs, RETRY_TIMEOUT_MS) + backOffMs, undefined, { signal: this.#caller.signal });
  }

  async *#responses(method: string, request: Message, lease: MemoryLease): AsyncGenerator<Message> {
    const path = `/xmtp.backend.v1.${method}`;
    const { input, output } = lookUpMethod(path);
    const { headers, signal } = this.#caller;
    const body = frame(Flag.message, encode(input, request));
    try {
      // `fetch` times out after five minutes without data, but a healthy stream carries keepalives.
      const response = await fetch(this.#url + path, {
        method: "POST",
        headers: { ...headers, "content-type": "application/grpc-web+proto" },
        body,
        signal,
      });
      let trailers = response.headers;
      if (response.ok && response.body !== null) {
        for await (const { flag, body } of readFrames(response.body, (bytes) => lease.reserve(bytes))) {
          if (flag === Flag.message) yield decode(output, body);
          else trailers = parseTrailers(body.toString());
        }
      } else await response.body?.cancel();
      if (trailers.get("grpc-status") !== `${Code.ok}`) throw toErrorStatus(trailers, response.status);
    } catch (error) {
      signal.throwIfAborted();
      throw error instanceof Status ? error : new Status(Code.unavailable, "the bridge cannot reach the deployment");
    }
  }
}

const parseTrailers = (text: string) =>
  new Headers(Array.from(text.matchAll(/^([^:\r\n]+):(.*)$/gm), ([, name = "", value = ""]) => [name, value]));

function toErrorStatus(trailers: Headers, httpStatus: number): Status {
  const code = trailers.get("grpc-status");
  if (code === null) {
    const guess = httpStatus === 403 ? Code.permissionDenied : Code.unavailable;
    return new Status(guess, `the deployment responded with HTTP ${httpStatus} and no gRPC status`);
  }
  const encoded = Buffer.from(trailers.get("grpc-status-details-bin") ?? "", "base64");
  const { details } = decode(backendType("ErrorDetails"), encoded);
  const retry = details.find(({ typeUrl }: Message) => typeUrl.endsWith("/google.rpc.RetryInfo"));
  const delay = retry && decode(backendType("RetryInfo"), retry.value).delay;
  const retryMs = delay ? delay.seconds * 1e3 + delay.nanos / 1e6 : undefined;
  return new Status(Number(code), decodeURIComponent(trailers.get("grpc-message") ?? ""), retryMs);
}
