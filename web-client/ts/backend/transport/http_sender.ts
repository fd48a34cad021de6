/**
 * Sends calls with `fetch`. A cross-origin request with custom HTTP headers needs a CORS preflight, which costs an
 * extra round trip, so such calls carry their headers in a *head frame* at the start of the body instead. If a proxy
 * rejects that, the sender falls back to real headers (docs/decisions/0012).
 */
import { type HeaderFields, GRPC_WEB, prependHeadFrame } from "./frames.js";
import type { HttpSettings } from "./http_options.js";
import { untimedFetch } from "./fetch_without_timeouts.js";
import type { Bytes } from "../../rules/util/bytes.js";

/**
 * The content type of a request whose headers are in its body, as a head frame. Browsers send it without a CORS
 * preflight, provided that the request has no custom headers.
 */
const WITH_HEAD_FRAME = "text/plain; format=grpc-web";
/**
 * The largest body that is sent with a head frame instead of HTTP headers. Above this size, the risk of having to
 * resend the body outweighs the cost of a CORS preflight.
 */
const FRAMED_BYTES_MAX = 1024 * 1024;
/** How long to fall back to real HTTP headers after a request with a head frame was rejected. */
const REJECTED_MS = 10 * 60_000;

/** Sends HTTP requests to one deployment, avoiding CORS preflights where possible. */
export class HttpSender {
  readonly #url: string;
  readonly #http: HttpSettings;
  /**
   * The earliest time at which headers may be sent in a head frame instead of as HTTP headers, or `Infinity` for never.
   */
  #headFramesFromMs: number;
  /** Whether the last request sent with a head frame succeeded. */
  #hasWorked = false;

  constructor(url: string, http: HttpSettings) {
    this.#url = url;
    this.#http = http;
    // `origin` is defined only in pages and their workers. Custom HTTP options suggest a proxy, which may need to read
    // the real headers.
    const isCrossOrigin = typeof origin === "string" && !`${url}/`.startsWith(`${origin}/`);
    const isBehindProxy = (http.headers ?? http.fetch) !== undefined || http.credentials === "include";
    this.#headFramesFromMs = isCrossOrigin && !isBehindProxy ? 0 : Infinity;
  }

  /** The values of the app's custom headers, which must never appear in an error message. */
  get secrets(): readonly string[] {
    return Object.values(this.#http.headers ?? {});
  }

  /** Sends a framed message in a POST request. `fields` are the call's headers. */
  async send(path: string, fields: HeaderFields, body: Bytes, signal: AbortSignal): Promise<Response> {
    // Destructure `fetch`, because browsers throw if it is called as a method of another object.
    const { fetch: send = untimedFetch, credentials, headers: own } = this.#http;
    const redirect = own === undefined ? "follow" : "manual";
    const post = (headers: HeaderFields, bytes: Bytes) =>
      send(this.#url + path, { method: "POST", headers, body: bytes, credentials, redirect, signal });
    const isFramed = Date.now() >= this.#headFramesFromMs && body.length <= FRAMED_BYTES_MAX;
    if (isFramed) {
      // A proxy may reject a request that has its headers in the body (a head frame) with HTTP 415 or 401. If that
      // response lacks CORS headers, `fetch` throws as if the connection were lost, so fall back to real headers unless
      // the last such request worked.
      const response = await post({ "content-type": WITH_HEAD_FRAME }, prependHeadFrame(fields, body)).catch(
        (thrown: unknown) => {
          if (this.#hasWorked) throw thrown;
        },
      );
      this.#hasWorked = response?.ok === true;
      if (response?.ok === true) return response;
    }
    const response = await post(
      { ...own, "content-type": GRPC_WEB, accept: GRPC_WEB, "x-grpc-web": "1", ...fields },
      body,
    );
    if (isFramed && response.ok) this.#headFramesFromMs = Date.now() + REJECTED_MS;
    return response;
  }
}
