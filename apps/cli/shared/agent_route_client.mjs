// A client for the `routeOperator` route of an app's Worker, which checks the health of the app's agent and erases
// users from it.

import { fetchWholeResponse, Failure, httpFailure, parseSecureUrl, TemporaryFailure, withRetries } from "./failure.mjs";
import { REJECTS_TOKEN, requireOperatorToken } from "./secrets.mjs";
import { quoteUntrusted } from "./terminal.mjs";

export const ROUTE_PATH = "/conclave/agent-operator/";

/**
 * The HTTP statuses that a server may return for an unknown path. They include 200 because a single-page app serves its
 * page for any path.
 */
const UNKNOWN_PATH_STATUSES = [200, 404, 405];

/** A predicate for each call that distinguishes its result from JSON returned by an unrelated route. */
const IS_RESULT = {
  health: (/** @type {any} */ result) => Array.isArray(result.problems),
  erase: (/** @type {any} */ result) => result.isDone !== undefined,
};

/**
 * The error thrown when the server is up but something other than `routeOperator` responded, such as the app's login.
 * The route may still exist behind it.
 */
export class UnexpectedResponse extends Failure {}

/** The error thrown when the server is up but has no route for the path. */
class MissingRoute extends UnexpectedResponse {}

/** The error thrown when `routeOperator` has rejected a call and retrying would not help. */
export class AgentRejection extends Failure {
  /** @param {string} message @param {string} code The client's error code. */
  constructor(message, code) {
    super(message);
    this.code = code;
  }
}

export class AgentRouteClient {
  #token;
  #isConfirmed;

  /**
   * Uses only the origin of `url`, because the route's path is fixed. Calls are retried only if `isConfirmed` says that
   * the address is known to be right, so that a wrong address fails immediately.
   * @param {string} url @param {string | undefined} token
   */
  constructor(url, token, { isConfirmed = false } = {}) {
    this.origin = parseSecureUrl(url, "the app's address").origin;
    this.#token = token;
    this.#isConfirmed = isConfirmed;
  }

  /** @returns {Promise<{ name?: string, problems: { code: string, message: string }[] }>} */
  health() {
    return this.#call("health");
  }

  /**
   * Erases a batch of the agent's conversations with a user's devices. Repeat the call until `isDone` is true.
   * @param {{ user: string, devices: string[] }} erasure @returns {Promise<{ isDone: boolean, conversations: number }>}
   */
  erase(erasure) {
    return this.#call("erase", JSON.stringify(erasure));
  }

  /**
   * Returns whether the Worker has the route. The probe does not open the agent, because the route checks the token and
   * then rejects the GET request.
   */
  async exists() {
    try {
      await this.#call("erase");
      // The real route rejects a GET, so this response came from something else.
      return false;
    } catch (error) {
      if (error instanceof MissingRoute) return false;
      if (error instanceof AgentRejection && error.code === "unimplemented") return true;
      throw error;
    }
  }

  /** @param {keyof typeof IS_RESULT} name @param {string} [body] */
  #call(name, body) {
    const url = this.origin + ROUTE_PATH + name;
    const token = requireOperatorToken(this.origin, this.#token);
    const headers = { authorization: `Bearer ${token}`, ...(body && { "content-type": "application/json" }) };
    const attempt = () => this.#send(new Request(url, { method: body ? "POST" : "GET", headers, body }), name);
    return this.#isConfirmed ? withRetries(attempt) : attempt();
  }

  /** @param {Request} request @param {keyof typeof IS_RESULT} name */
  async #send(request, name) {
    const { status, body } = await fetchWholeResponse(request);
    const result = parseJson(body) ?? {};
    if (status === 200 && IS_RESULT[name](result)) return result;
    const { code, message, retryable } = result;
    if (typeof code !== "string" || typeof retryable !== "boolean") {
      const text = `the response from ${this.origin} (HTTP ${status}) did not come from \`routeOperator\`; check the address, and that your Worker calls \`routeOperator\``;
      if (UNKNOWN_PATH_STATUSES.includes(status)) throw new MissingRoute(text);
      const failure = httpFailure(status, text);
      throw failure instanceof TemporaryFailure ? failure : new UnexpectedResponse(text);
    }
    const text =
      status === 401
        ? `${this.origin} ${REJECTS_TOKEN}, and check the \`authenticateOperator\` option of \`routeOperator\``
        : `${this.origin} returned ${quoteUntrusted(`${code}: ${message}`)}`;
    throw retryable || status === 429 ? new TemporaryFailure(text) : new AgentRejection(text, code);
  }
}

function parseJson(/** @type {Buffer} */ body) {
  try {
    return JSON.parse(body.toString());
  } catch {
    // Expected: `JSON.parse` throws if the body is not JSON, such as a proxy's error page. That is reported as
    // `undefined`.
    return undefined;
  }
}
