// A client for the `routeOperator` route of an app's Worker, which checks the health of the app's agent, erases users
// from it, and reads and restores its orders.

import { fetchWholeResponse, Failure, httpFailure, parseSecureUrl, TemporaryFailure, withRetries } from "./failure.mjs";
import { REJECTS_TOKEN, requireOperatorToken } from "./secrets.mjs";
import { quoteUntrusted } from "./terminal.mjs";

export const ROUTE_PATH = "/conclave/agent-operator/";

/**
 * @typedef {{ count: number, names: string[], dropped: number }} FailingTimers
 * @typedef {{ id: string, user: string, conversation: string, approvedAt: number }} Order
 *   The fields of an order that the command reads.
 * @typedef {{ version: number, orders: Order[] }} OrderPage
 */

/** A predicate for each call that distinguishes its result from JSON returned by an unrelated route. */
const IS_RESULT = {
  health: (/** @type {any} */ result) => Array.isArray(result.problems),
  erase: (/** @type {any} */ result) => result.isDone !== undefined,
  purge: (/** @type {any} */ result) => Array.isArray(result.topics),
  "read-orders": (/** @type {any} */ result) => Array.isArray(result.orders) && result.version !== undefined,
  "restore-orders": (/** @type {any} */ result) => Number.isInteger(result.added),
};

/**
 * The error thrown when the server is up but something other than `routeOperator` responded, such as the app's login.
 * The route may still exist behind it.
 */
export class UnexpectedResponse extends Failure {}

/** The error thrown when `routeOperator` has rejected a call and retrying would not help. */
export class AgentRejection extends Failure {}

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

  /**
   * @returns {Promise<{
   *   name?: string,
   *   problems: { code: string, message: string }[],
   *   failingTimers?: FailingTimers,
   *   failingRecords?: number,
   *   failingOrders?: number,
   *   hasApprovals?: boolean,
   * }>}
   */
  health() {
    return this.#call("health");
  }

  /**
   * Erases a batch of the agent's conversations with a user's devices. Repeat the call until `isDone` is true.
   * @param {{ user: string, devices: string[] }} erasure
   * @returns {Promise<{ isDone: boolean, conversations: number, unknownOrders?: string[] }>}
   */
  erase(erasure) {
    return this.#call("erase", JSON.stringify(erasure));
  }

  /**
   * Deletes the agent's subscriptions to `topics`, which the backend has deleted, and its cached copies of `files`.
   * Returns the next topics of erased conversations that the backend must delete. An empty call changes nothing.
   * @param {{ topics?: string[], files?: string[] }} erased @returns {Promise<{ topics: string[] }>}
   */
  purge(erased) {
    return this.#call("purge", JSON.stringify(erased));
  }

  /**
   * Returns the page of orders that follows the id `after`. The page after the last one is empty.
   * @param {string} after @returns {Promise<OrderPage>}
   */
  readOrders(after) {
    return this.#call("read-orders", JSON.stringify({ after }));
  }

  /**
   * Adds those of a page's orders that the agent lacks.
   * @param {OrderPage} page @returns {Promise<{ added: number }>}
   */
  restoreOrders(page) {
    return this.#call("restore-orders", JSON.stringify(page));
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
      if (status === 413)
        throw new UnexpectedResponse(`a proxy at ${this.origin} returned HTTP 413; raise its request body size limit`);
      const text = `the response from ${this.origin} (HTTP ${status}) did not come from \`routeOperator\`; check the address, and that your Worker calls \`routeOperator\``;
      const failure = httpFailure(status, text);
      throw failure instanceof TemporaryFailure ? failure : new UnexpectedResponse(text);
    }
    const text =
      status === 401
        ? `${this.origin} ${REJECTS_TOKEN}, and check the \`authenticateOperator\` option of \`routeOperator\``
        : `${this.origin} returned ${quoteUntrusted(`${code}: ${message}`)}`;
    throw retryable || status === 429 ? new TemporaryFailure(text) : new AgentRejection(text);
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
