// Calls an app's `routeApprovals` as its operator, or its `routeOperator`, which only checks the agent and erases.

import { exchange, Failure, httpFailure, secureUrl, TemporaryFailure, withRetries } from "./failure.mjs";
import { REJECTS_TOKEN, operatorTokenFor, requireOperatorToken } from "./secrets.mjs";
import { quoted } from "./terminal.mjs";

/** @typedef {Record<string, string | undefined>} Query */

/** What a server answers for a path that it does not know. A single-page app answers with its page. */
const UNKNOWN_PATH_STATUSES = [200, 404, 405];

/** The server works, and something other than the route has answered, such as the app's login. A route may still be behind that. */
export class ForeignAnswer extends Failure {}

/** The server works, and has no route for this path. */
export class MissingRoute extends ForeignAnswer {}

/** The route has read a call, and would refuse it again. */
export class AgentRefusal extends Failure {
  /** @param {string} message @param {string} code The client's error code. */
  constructor(message, code) {
    super(message);
    this.code = code;
  }
}

export class AgentRoute {
  #token;
  #isConfirmed;

  /**
   * Only the origin of `url` counts, because the route's path is fixed. A wrong address should fail at once, so calls are retried only
   * after the first answer, or if the caller knows that the address `isConfirmed`.
   * @param {string} url @param {{ isConfirmed?: boolean, token?: string }} [options]
   */
  constructor(url, { isConfirmed = false, token } = {}) {
    this.origin = secureUrl(url, "the app's address").origin;
    this.#token = token ?? process.env.CONCLAVE_OPERATOR_TOKEN ?? operatorTokenFor(url);
    this.#isConfirmed = isConfirmed;
  }

  /** Yields the list `field` of every page. @param {string} path @param {Query} query @param {string} field @returns {AsyncGenerator<any[]>} */
  async *pages(path, query, field) {
    for (let after; ; ) {
      const page = await this.get(path, { ...query, after }, field);
      yield page[field];
      if (page.next === null) return;
      if (page.next === after || typeof page.next !== "string") throw new Failure(this.#notFromRoute(200));
      after = page.next;
    }
  }

  /** A true answer has a list named `field`. @param {string} path @param {Query} query @param {string} field */
  get(path, query, field) {
    const url = this.#urlOf(path);
    for (const [name, value] of Object.entries(query)) if (value !== undefined) url.searchParams.set(name, value);
    return this.#call(url, undefined, (answer) => Array.isArray(answer[field]));
  }

  /** The call must be safe to repeat. A true answer has `field`. @param {string} path @param {object} body @param {string} field */
  post(path, body, field) {
    return this.#call(this.#urlOf(path), JSON.stringify(body), (answer) => answer[field] !== undefined);
  }

  /** Whether the Worker serves a path that takes only POST. It changes nothing: a route checks the token, and then refuses the GET. */
  async serves(/** @type {string} */ path) {
    try {
      return await this.#call(this.#urlOf(path), undefined, () => false);
    } catch (error) {
      if (error instanceof MissingRoute) return false;
      if (error instanceof AgentRefusal && error.code === "unimplemented") return true;
      throw error;
    }
  }

  #urlOf(/** @type {string} */ path) {
    return new URL(`/conclave/approvals${path}`, this.origin);
  }

  /** @param {URL} url @param {string | undefined} body @param {(answer: any) => boolean} isTrue */
  #call(url, body, isTrue) {
    const token = requireOperatorToken(this.origin, this.#token);
    const headers = { authorization: `Bearer ${token}`, ...(body && { "content-type": "application/json" }) };
    const attempt = () => this.#send(new Request(url, { method: body ? "POST" : "GET", headers, body }), isTrue);
    return this.#isConfirmed ? withRetries(attempt) : attempt();
  }

  /** @param {Request} request @param {(answer: any) => boolean} isTrue */
  async #send(request, isTrue) {
    const { status, body } = await exchange(request);
    const answer = parseJson(body) ?? {};
    if (status === 200 && isTrue(answer)) {
      this.#isConfirmed = true;
      return answer;
    }
    const { code, message, retryable } = answer;
    if (typeof code !== "string" || typeof retryable !== "boolean") {
      const text = this.#notFromRoute(status);
      if (UNKNOWN_PATH_STATUSES.includes(status)) throw new MissingRoute(text);
      const failure = httpFailure(status, text);
      throw failure instanceof TemporaryFailure ? failure : new ForeignAnswer(text);
    }
    const text =
      status === 401
        ? `${this.origin} ${REJECTS_TOKEN}, and check that \`routeApprovals\` or \`routeOperator\` has an \`authenticateOperator\``
        : `${this.origin} answered ${quoted(`${code}: ${message}`)}`;
    throw retryable || status === 429 ? new TemporaryFailure(text) : new AgentRefusal(text, code);
  }

  #notFromRoute(/** @type {number} */ status) {
    return `the answer of ${this.origin} (HTTP ${status}) is not from \`routeApprovals\`; check the address, and that your Worker calls it`;
  }
}

function parseJson(/** @type {Buffer} */ body) {
  try {
    return JSON.parse(body.toString());
  } catch {
    // Expected: a SyntaxError, for example for a proxy's page.
    return undefined;
  }
}
