// Calls the `routeOperator` of an app's Worker, which checks the app's agent and erases a user from it.

import { exchange, Failure, httpFailure, secureUrl, TemporaryFailure, withRetries } from "./failure.mjs";
import { REJECTS_TOKEN, requireOperatorToken } from "./secrets.mjs";
import { quoted } from "./terminal.mjs";

export const ROUTE_PATH = "/conclave/agent-operator/";

/** What a server answers for a path that it does not know. A single-page app answers with its page. */
const UNKNOWN_PATH_STATUSES = [200, 404, 405];

/** Tells each call's result from the JSON of another route. */
const IS_RESULT = {
  health: (/** @type {any} */ answer) => Array.isArray(answer.problems),
  erase: (/** @type {any} */ answer) => answer.isDone !== undefined,
};

/** The server works, and something other than the route has answered, such as the app's login. A route may still be behind that. */
export class ForeignAnswer extends Failure {}

/** The server works, and has no route for this path. */
class MissingRoute extends ForeignAnswer {}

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
   * if the caller knows that the address `isConfirmed`.
   * @param {string} url @param {string | undefined} token
   */
  constructor(url, token, { isConfirmed = false } = {}) {
    this.origin = secureUrl(url, "the app's address").origin;
    this.#token = token;
    this.#isConfirmed = isConfirmed;
  }

  /** @returns {Promise<{ name?: string, problems: { code: string, message: string }[] }>} */
  health() {
    return this.#call("health");
  }

  /**
   * Erases some of the conversations with a user's devices. Repeat the call until it `isDone`.
   * @param {{ user: string, devices: string[] }} erasure @returns {Promise<{ isDone: boolean, conversations: number }>}
   */
  erase(erasure) {
    return this.#call("erase", JSON.stringify(erasure));
  }

  /** Whether the Worker has the route. It opens no agent: the route checks the token, and then refuses the GET. */
  async exists() {
    try {
      await this.#call("erase");
      // The route refuses a GET, so something else has answered.
      return false;
    } catch (error) {
      if (error instanceof MissingRoute) return false;
      if (error instanceof AgentRefusal && error.code === "unimplemented") return true;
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
    const { status, body } = await exchange(request);
    const answer = parseJson(body) ?? {};
    if (status === 200 && IS_RESULT[name](answer)) return answer;
    const { code, message, retryable } = answer;
    if (typeof code !== "string" || typeof retryable !== "boolean") {
      const text = `the answer of ${this.origin} (HTTP ${status}) is not from \`routeOperator\`; check the address, and that your Worker calls it`;
      if (UNKNOWN_PATH_STATUSES.includes(status)) throw new MissingRoute(text);
      const failure = httpFailure(status, text);
      throw failure instanceof TemporaryFailure ? failure : new ForeignAnswer(text);
    }
    const text =
      status === 401
        ? `${this.origin} ${REJECTS_TOKEN}, and check the \`authenticateOperator\` of \`routeOperator\``
        : `${this.origin} answered ${quoted(`${code}: ${message}`)}`;
    throw retryable || status === 429 ? new TemporaryFailure(text) : new AgentRefusal(text, code);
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
