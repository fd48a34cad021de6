/**
 * An app's own Worker has routes that need the user's login, as the deployment does. This calls such a route with the endpoint's
 * login.
 */
import { ConclaveError, invalidOptions } from "../rules/errors.js";
import { describeError } from "../rules/util/foreign_error.js";
import { cleartextProblem } from "./transport/cleartext.js";
import type { Connection } from "./transport/connection.js";
import { fieldsOf } from "./transport/credential.js";

/** Calls a route of the app's own Worker. */
export class AppRoutes {
  readonly #connection: Connection;

  /** @internal */
  constructor(connection: Connection) {
    this.#connection = connection;
  }

  /**
   * Parses the address in the app's option `name`. A path is relative to the page, or without one to the deployment.
   *
   * @throws `invalid-options`, also if the login would travel to another server in the clear.
   */
  resolve(name: string, address: unknown): URL {
    const own = new URL(this.#connection.url);
    if (typeof address !== "string" || !/^(\/|https?:\/\/[^/])/.test(address))
      throw invalidOptions(`\`${name}\` is not an address that begins with / or https://`);
    const page = globalThis.location?.href;
    let url: URL;
    try {
      url = new URL(address, page?.startsWith("http") ? page : own);
    } catch {
      // Expected: the TypeError of `URL`.
      throw invalidOptions(`\`${name}\` is not a valid address`);
    }
    const problem = url.origin !== own.origin && cleartextProblem(url);
    if (problem) throw invalidOptions(`\`${name}\` ${problem}`);
    return url;
  }

  /** Sends a GET with the endpoint's `credential`, `credentials`, `headers` and `fetch`. It follows no redirect. */
  async get(url: URL, signal: AbortSignal): Promise<Response> {
    const token = await this.#connection.token().catch((cause: unknown) => {
      throw new ConclaveError("credential-failed", describeError(cause), { cause, retryable: true });
    });
    // Browsers refuse a `fetch` that is called as a method of another object.
    const { fetch: send = fetch, credentials, headers } = this.#connection.http;
    return send(url.href, { headers: { ...headers, ...fieldsOf({ token }) }, credentials, redirect: "manual", signal });
  }
}
