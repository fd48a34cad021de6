// @ts-check
// Decides which requests of an app's Worker belong to the backend, and how the app is asked for their user.

/** @import { RouteOptions } from "./index.js" */

/** The paths of `edge/src/router.rs`: an RPC, an uploaded file, an operator's command and the metrics. */
const BACKEND_PATH = /^\/((xmtp|conclave|grpc)(\.\w+)+\/\w+|files\/[0-9a-f]{64}|operator\/[\w-]+|metrics)$/;
const VERIFY_PATH = /^\/verify\/?$/;
const PREFIX = /^(\/[\w~-][\w.~-]*)*\/?$/;

export class Mount {
  #prefix;
  #authenticate;

  /**
   * Throws a `TypeError` for a wrong or unknown option. A misspelt `authenticate` must not pass for an app without a login.
   * @param {RouteOptions} options
   */
  constructor({ prefix = "/conclave", authenticate, ...others }) {
    const [unknown] = Object.keys(others);
    if (unknown !== undefined) throw new TypeError(`routeConclave has no option \`${unknown}\``);
    if (typeof prefix !== "string" || !PREFIX.test(prefix))
      throw new TypeError('the `prefix` of routeConclave must be a path such as "/conclave", or ""');
    if (authenticate !== undefined && typeof authenticate !== "function")
      throw new TypeError("the `authenticate` of routeConclave must be a function");
    this.#prefix = prefix.replace(/\/$/, "");
    this.#authenticate = authenticate;
  }

  /**
   * Returns nothing for a request that is the app's. The backend gets its `url` without the prefix.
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
   * Returns the function that the backend calls for each call that `request` carries, or nothing if the app has no login.
   * @param {Request} request
   */
  loginOf(request) {
    const authenticate = this.#authenticate;
    if (authenticate === undefined) return undefined;
    return async (/** @type {string | undefined} */ authorization) => {
      // A page cannot set headers on a WebSocket, so its credential arrives in another way. The body is the backend's.
      const headers = new Headers(request.headers);
      if (authorization) headers.set("authorization", authorization);
      return exact((await authenticate(new Request(request.url, { method: request.method, headers }))) ?? null);
    };
  }
}

/**
 * On its way into WebAssembly, each lone surrogate of a text becomes U+FFFD. Two users would then have one id.
 * @template {object | null} Login @param {Login} login
 */
export function exact(login) {
  const { user } = Object(login);
  if (typeof user === "string" && /\p{Surrogate}/u.test(user))
    throw new TypeError("the user id is not well-formed Unicode: it has a lone surrogate");
  return login;
}
