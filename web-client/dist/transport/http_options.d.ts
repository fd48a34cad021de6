/**
 * How HTTP requests are sent.
 *
 * A WebSocket can use neither `headers` nor `fetch`. With either option, subscriptions read streaming responses instead.
 *
 * @example
 * ```ts
 * await Backend.connect({ url, headers: { "x-proxy-token": secret } });
 * ```
 */
export interface HttpOptions {
  /**
   * When a browser sends cookies, as in `fetch`. The default is `"same-origin"`. For `"include"`, the proxy must allow the page's
   * origin and credentials in its CORS headers. A bearer token for the deployment itself goes in `credential`.
   */
  readonly credentials?: "omit" | "same-origin" | "include" | undefined;
  /** Headers to add to every request. Redirects are then not followed, so the headers reach no other server. */
  readonly headers?: Readonly<Record<string, string>> | Headers | undefined;
  /** Sends every request in place of the global `fetch`, for example to add a header that changes. Not allowed with `worker`. */
  readonly fetch?: ((url: string, init: RequestInit) => Promise<Response>) | undefined;
}
/** Checked {@link HttpOptions}. Without `fetch` they can be posted to a worker. */
export interface HttpSettings extends HttpOptions {
  readonly credentials: NonNullable<HttpOptions["credentials"]>;
  /** Names are in lower case. Never empty. */
  readonly headers: Readonly<Record<string, string>> | undefined;
}
/**
 * Checks and copies the options.
 *
 * @throws TypeError that names the wrong option.
 */
export declare function parseHttpOptions({ credentials, headers, fetch }: HttpOptions): HttpSettings;
