// @ts-check
// Decides which requests to an app's Worker belong to the backend, and adapts the app's `authenticate` callback for the
// backend.

/** @import { RouteOptions } from "./index.js" */

/** Matches the paths that `edge/src/router.rs` serves: RPCs, uploaded files, operator commands and metrics. */
const BACKEND_PATH = /^\/((xmtp|conclave|grpc)(\.\w+)+\/\w+|files\/[0-9a-f]{64}|operator\/[\w-]+|metrics)$/;
const VERIFY_PATH = /^\/verify\/?$/;
const PREFIX = /^(\/[\w~-][\w.~-]*)*\/?$/;

export class BackendMount {
  #prefix;
  #authenticate;

  /**
   * Validates the options of `routeConclave`, throwing a `TypeError` for an invalid or unknown one. A misspelt
   * `authenticate` would otherwise look like an app without a login.
   * @param {RouteOptions} options
   */
  constructor({ prefix = "/conclave", authenticate, ...others }) {
    const [unknown] = Object.keys(others);
    if (unknown !== undefined) throw new TypeError(`routeConclave has no option \`${unknown}\``);
    if (typeof prefix !== "string" || !PREFIX.test(prefix))
      throw new TypeError('the `prefix` option of routeConclave must be a path such as "/conclave", or ""');
    if (authenticate !== undefined && typeof authenticate !== "function")
      throw new TypeError("the `authenticate` option of routeConclave must be a function");
    this.#prefix = prefix.replace(/\/$/, "");
    this.#authenticate = authenticate;
  }

  /**
   * Returns where to route a request, or `undefined` if the app should handle it. For the backend, `url` has the prefix
   * stripped.
   * @param {string} address @returns {{ to: "backend", url: string } | { to: "verify" } | undefined}
   */
  route(address) {
    const { origin, pathname, search } = new URL(address);
    if (!pathname.startsWith(this.#prefix)) return undefined;
    const path = pathname.slice(this.#prefix.length);
    if (BACKEND_PATH.test(path)) return { to: "backend", url: origin + path + search };
    return VERIFY_PATH.test(path) ? { to: "verify" } : undefined;
  }

  /**
   * Returns the callback with which the backend authenticates each call carried by `request`, or `undefined` if the app
   * has no login.
   * @param {Request} request
   */
  authenticatorFor(request) {
    const authenticate = this.#authenticate;
    if (authenticate === undefined) return undefined;
    return async (
      /** @type {string | undefined} */ authorization,
      /** @type {string | undefined} */ socketCallPath,
    ) => {
      // Browsers cannot set headers on a WebSocket, so the backend passes in a credential that arrived separately. The
      // body is left for the backend to read.
      const headers = new Headers(request.headers);
      if (authorization) headers.set("authorization", authorization);
      // An app may decide by the RPC, so a call on a WebSocket gets the URL and method that it would have over HTTP.
      const call = socketCallPath
        ? new Request(new URL(this.#prefix + socketCallPath, request.url), { method: "POST", headers })
        : new Request(request.url, { method: request.method, headers });
      return validateLogin((await authenticate(call)) ?? null);
    };
  }
}

/**
 * Returns `login` unchanged, or throws if its user id contains a lone surrogate. Lone surrogates become U+FFFD when a
 * string is passed to WebAssembly, so two users could end up with the same id.
 * @template {object | null} Login @param {Login} login
 */
export function validateLogin(login) {
  const { user } = Object(login);
  if (typeof user === "string" && /\p{Surrogate}/u.test(user))
    throw new TypeError("the user id is not well-formed Unicode: it contains a lone surrogate");
  return login;
}
