// Reads approvals from an app's `routeApprovals`, as its operator. `docs/approvals.openapi.yaml` describes the calls.

import { markedJson } from "#client/rules/content/hidden";
import { exchange, Failure, httpFailure, secureUrl, withRetries } from "../shared/failure.mjs";
import { operatorTokenFor, requireOperatorToken } from "../shared/secrets.mjs";
import { progress } from "../shared/terminal.mjs";

/**
 * @typedef {{ address: string, state: string, reason?: string }} AddresseeState
 * @typedef {{ by: string, verdict: string, edit: object | null, note: string | null, at: number }} Decision
 * @typedef {{ id: string, key: string, status: string, to: string[], need: number, text: string, input: unknown, askedAt: number,
 *   expiresAt: number, addressees: AddresseeState[], decisions: Decision[] }} Approval
 * @typedef {{ approvals: Approval[], hasOlder: boolean }} List
 * @typedef {Record<string, string | undefined>} Query
 */

export class ApprovalsRoute {
  #origin;
  #token;
  #hasAnswered = false;

  /** Only the origin of `url` counts, because the route's path is fixed. @param {string} url */
  constructor(url) {
    this.#origin = secureUrl(url, "the app's address").origin;
    this.#token = requireOperatorToken(this.#origin, process.env.CONCLAVE_OPERATOR_TOKEN ?? operatorTokenFor(url));
  }

  /** Leaves out the receipt, which would not verify once its hidden characters are marked. @returns {Promise<Approval>} */
  async find(/** @type {string} */ key) {
    const { receipt: _, ...approval } = await this.#get("/find", { key }, "addressees");
    return approval;
  }

  /** Reads all pages, and keeps the last `limit` approvals. @returns {Promise<List>} */
  async newest(/** @type {Query} */ filter, /** @type {number} */ limit) {
    /** @type {Approval[]} */
    let approvals = [];
    for (let [after, found] = [undefined, 0]; ; ) {
      const page = await this.#get("", { ...filter, after }, "approvals");
      found += page.approvals.length;
      approvals = [...approvals, ...page.approvals].slice(-limit);
      if (page.next === null) return { approvals, hasOlder: found > limit };
      if (page.next === after) throw this.#wrongServer(200);
      after = page.next;
      progress(`${found} requests found`);
    }
  }

  /** A wrong address should fail at once, so only later calls are retried. A true answer has a list named `field`. */
  #get(/** @type {string} */ path, /** @type {Query} */ query, /** @type {string} */ field) {
    const url = new URL(`/conclave/approvals${path}`, this.#origin);
    for (const [name, value] of Object.entries(query)) if (value !== undefined) url.searchParams.set(name, value);
    return this.#hasAnswered ? withRetries(() => this.#send(url, field)) : this.#send(url, field);
  }

  async #send(/** @type {URL} */ url, /** @type {string} */ field) {
    const { status, body } = await exchange(new Request(url, { headers: { authorization: `Bearer ${this.#token}` } }));
    const answer = parseJson(body);
    if (status === 200 && Array.isArray(answer?.[field])) {
      this.#hasAnswered = true;
      return answer;
    }
    if (typeof answer?.code !== "string") throw this.#wrongServer(status);
    if (answer.code === "unauthenticated")
      throw new Failure(
        `${this.#origin} rejects the token in CONCLAVE_OPERATOR_TOKEN; check it, and that \`routeApprovals\` has an \`authenticateOperator\``,
      );
    if (answer.code === "not-found")
      throw new Failure(`the agent has no request with the key ${markedJson(url.searchParams.get("key"))}`);
    throw httpFailure(status, `${this.#origin} answered ${markedJson(`${answer.code}: ${answer.message}`)}`);
  }

  #wrongServer(/** @type {number} */ status) {
    return httpFailure(
      status,
      `the answer of ${this.#origin} (HTTP ${status}) is not from \`routeApprovals\`; check the address, and that your Worker calls it`,
    );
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
