/**
 * Defines and validates the options for sending extra cookies or headers, which a login or proxy in front of the
 * deployment may require.
 */
import { isPromise } from "../../rules/util/type_guards.js";

/**
 * Options that control how HTTP requests are sent.
 *
 * A WebSocket can use neither `headers` nor `fetch`, so if either is set, subscriptions use streaming HTTP responses
 * instead.
 *
 * @example
 * ```ts
 * await Backend.connect({ url, headers: { "x-proxy-token": secret } });
 * ```
 */
export interface HttpOptions {
  /**
   * Controls when the browser sends cookies, as in `fetch`. Defaults to `"same-origin"`. For `"include"`, the proxy
   * must allow the page's origin and credentials in its CORS headers. A bearer token for the deployment itself goes in
   * `credential`.
   */
  readonly credentials?: "omit" | "same-origin" | "include" | undefined;
  /**
   * Headers to add to every request. If set, redirects are not followed, so the headers cannot leak to another server.
   */
  readonly headers?: Readonly<Record<string, string>> | Headers | undefined;
  /**
   * A replacement for the global `fetch`, used for every request, for example to add a header whose value changes.
   * Cannot be combined with `worker`.
   */
  readonly fetch?: ((url: string, init: RequestInit) => Promise<Response>) | undefined;
}

/** Validated {@link HttpOptions}. They can be posted to a worker unless `fetch` is set. */
export interface HttpSettings extends HttpOptions {
  readonly credentials: NonNullable<HttpOptions["credentials"]>;
  /** The extra headers, with lowercase names. `undefined` rather than empty if there are none. */
  readonly headers: Readonly<Record<string, string>> | undefined;
}

/**
 * Validates and copies the HTTP options.
 *
 * @throws TypeError that identifies the invalid option.
 */
export function parseHttpOptions({ credentials = "same-origin", headers, fetch }: HttpOptions): HttpSettings {
  if (!["omit", "same-origin", "include"].includes(credentials)) {
    throw new TypeError(
      '`credentials` must be "omit", "same-origin" or "include"; a bearer token goes in `credential`',
    );
  }
  if (fetch !== undefined && typeof fetch !== "function") throw new TypeError("`fetch` is not a function");
  return { credentials, headers: headers === undefined ? undefined : parseHeaders(headers), fetch };
}

function parseHeaders(headers: HeadersInit): HttpSettings["headers"] {
  // `Headers` would silently treat a function or a promise as an empty set of headers.
  if (typeof headers !== "object" || isPromise(headers)) {
    throw new TypeError("`headers` must be an object of names and values; for dynamic headers, pass a custom `fetch`");
  }
  try {
    const entries = [...new Headers(headers)];
    return entries.length === 0 ? undefined : Object.fromEntries(entries);
  } catch {
    // Expected: a TypeError from `Headers`. It is replaced because it quotes the value, which may be a secret.
    throw new TypeError("`headers` has a name or a value that HTTP does not allow");
  }
}
