/**
 * From another origin, a call with its own HTTP headers costs a CORS preflight, which is one more round trip. So this sends a call with
 * `fetch`, and there puts the headers at the start of the body, in a *head frame*. If a proxy refuses that, it sends real headers
 * (docs/decisions/0012).
 */
import { type Fields, GRPC_WEB, withHead } from "./frames.js";
import type { HttpSettings } from "./http_options.js";
import { untimedFetch } from "./untimed_fetch.js";
import type { Bytes } from "../../rules/util/bytes.js";

/** Browsers send this type without a preflight, if the request has no other header. */
const WITH_HEAD_FRAME = "text/plain; format=grpc-web";
/** For a longer body, the risk of sending it twice outweighs a preflight. */
const FRAMED_BYTES_MAX = 1024 * 1024;
/** How long to use HTTP headers after a head frame was refused. */
const REFUSED_MS = 10 * 60_000;

/** Sends the requests to one deployment. */
export class HttpSender {
  readonly #url: string;
  readonly #http: HttpSettings;
  /** The time from which head frames are sent. */
  #framesFrom: number;
  /** Whether the last head frame got through. */
  #hasWorked = false;

  constructor(url: string, http: HttpSettings) {
    this.#url = url;
    this.#http = http;
    // Only pages and their workers have an origin. The options are for proxies, which may need to read the headers.
    const isCrossOrigin = typeof origin === "string" && !`${url}/`.startsWith(`${origin}/`);
    const isBehindProxy = (http.headers ?? http.fetch) !== undefined || http.credentials === "include";
    this.#framesFrom = isCrossOrigin && !isBehindProxy ? 0 : Infinity;
  }

  /** The values of the caller's headers. No error may show them. */
  get secrets(): readonly string[] {
    return Object.values(this.#http.headers ?? {});
  }

  /** Posts a framed message. `fields` are the call's headers. */
  async send(path: string, fields: Fields, body: Bytes, signal: AbortSignal): Promise<Response> {
    // Browsers refuse a `fetch` that is called as a method of another object.
    const { fetch: send = untimedFetch, credentials, headers: own } = this.#http;
    const redirect = own === undefined ? "follow" : "manual";
    const post = (headers: Fields, bytes: Bytes) =>
      send(this.#url + path, { method: "POST", headers, body: bytes, credentials, redirect, signal });
    const isFramed = Date.now() >= this.#framesFrom && body.length <= FRAMED_BYTES_MAX;
    if (isFramed) {
      // A proxy may answer 415 or 401. Its refusal may also lack CORS headers, and then looks like a lost connection.
      const response = await post({ "content-type": WITH_HEAD_FRAME }, withHead(fields, body)).catch(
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
    if (isFramed && response.ok) this.#framesFrom = Date.now() + REFUSED_MS;
    return response;
  }
}
