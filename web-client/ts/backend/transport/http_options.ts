/** A login or a proxy in front of the deployment may want cookies or headers of its own. These options send them, and this checks them. */
import { isPromise } from "../../rules/util/kinds.js";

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
  // `Headers` would read a function or a promise as no headers at all.
  if (typeof headers !== "object" || isPromise(headers)) {
    throw new TypeError(
      "`headers` must be an object of names and values; set headers that change in a `fetch` of your own",
    );
  }
  try {
    const entries = [...new Headers(headers)];
    return entries.length === 0 ? undefined : Object.fromEntries(entries);
  } catch {
    // Expected: the TypeError of `Headers`. It quotes the value, which may be a secret.
    throw new TypeError("`headers` has a name or a value that HTTP does not allow");
  }
}
