// @ts-nocheck
// Runs a deployment and a Worker with `routeApprovals`, and plays the people who decide.

import { approvals } from "../../target/approvals-package/dist/index.js";
import { Endpoint } from "../../target/client-package/dist/node.js";
import { AgentObjects } from "./agent_objects.mjs";
import { Deployment } from "./deployment.mjs";
import { Relay } from "./relay.mjs";
import { loginOf, PROGRAM_KEY, WITH_USERS } from "./users.mjs";

/** The secret with which a caller asks as this agent. */
export const secretOf = (agent) => `${agent}.has-this-secret-in-the-tests-only`;

export class HttpApprovals {
  /** `restart()` kills it. `call(agent, "callBack", { url, secret })` sets an agent's callback. */
  worker = new AgentObjects();
  /** The devices' link to the deployment. */
  link;
  #deployment;
  #devices = [];

  async start() {
    await this.worker.listen();
    const variables = {
      ...WITH_USERS,
      CONCLAVE_PUSH_LOCAL_ORIGINS: this.worker.url,
      CONCLAVE_FILES_ENABLED: "true",
      CONCLAVE_LIMITS_FACTOR: 100,
    };
    this.#deployment = await Deployment.start({ shards: 1, variables });
    this.link = await Relay.start(this.#deployment.url);
    this.worker.credential = PROGRAM_KEY;
    await this.worker.start(this.#deployment.url, "tests/support/agent_objects/http_worker.js");
  }

  /** The address that a program is given. */
  get url() {
    return `${this.worker.url}/conclave`;
  }

  /** Opens a device of `user`. Its `next()` resolves with an open request of `agent`. */
  async device(user, agent) {
    const endpoint = await Endpoint.open({ url: this.link.url, store: ":memory:", credential: await loginOf(user) });
    this.#devices.push(endpoint);
    const list = approvals(endpoint, { from: [`agent:${agent}`] });
    return { endpoint, next: () => list.next() };
  }

  /** Calls the route as `agent`. A plain object is sent as JSON, and a `Blob` as a stream of unknown length. */
  fetch(agent, path, body, headers = {}) {
    const isJson = body?.constructor === Object;
    const send = () =>
      fetch(`${this.url}/approvals${path}`, {
        method: body === undefined ? "GET" : "POST",
        headers: {
          ...(agent && { authorization: `Bearer ${secretOf(agent)}` }),
          ...(!(body instanceof FormData) && { "content-type": "application/json" }),
          ...headers,
        },
        body: isJson ? JSON.stringify(body) : body instanceof Blob ? body.stream() : body,
        duplex: "half",
      });
    // The runtime resets a connection whose body it has refused unread. Every call is safe to repeat.
    const attempt = (left) => send().catch((error) => (left > 0 ? attempt(left - 1) : Promise.reject(error)));
    return attempt(3);
  }

  /**
   * Shares `count` approvals among one caller for each device. The device approves at once.
   * Returns each approval's status, and the milliseconds from its call to its receipt.
   */
  async rush(agent, devices, count) {
    const ends = [];
    let left = count;
    const caller = async ({ endpoint, next }) => {
      while (left-- > 0) {
        const key = crypto.randomUUID();
        const startMs = performance.now();
        const ask = async () => {
          const response = await this.fetch(agent, "?wait=50", { to: endpoint.user, key, text: "Refund 80 EUR?" });
          const answer = await response.json();
          if (!response.ok) throw new Error(answer.message);
          return answer.status === "open" ? ask() : { status: answer.status, ms: performance.now() - startMs };
        };
        const [end] = await Promise.all([ask(), next().then((request) => request.approve())]);
        ends.push(end);
      }
    };
    await Promise.all(devices.map(caller));
    return ends;
  }

  async stop() {
    await Promise.all(this.#devices.map((device) => device.close()));
    await Promise.all([this.worker, this.link, this.#deployment].map((one) => one?.stop()));
  }
}
