// @ts-nocheck
// A Worker with `routeApprovals`. `tests/support/http_approvals.mjs` calls it. `POST /NAME/METHOD` calls a method of the object NAME.

import { findApproval } from "@conclave/approvals";
import { ApprovalAgent, routeApprovals } from "@conclave/approvals/cloudflare";
import { agentWithSecret } from "@conclave/client/cloudflare";

export class Agent extends ApprovalAgent {
  #log = { results: [], errors: [] };

  options(name) {
    const { CONCLAVE_URL: url, PUBLIC_URL, CREDENTIAL } = this.env;
    return { url, name, webhook: `${PUBLIC_URL}/${name}/webhook`, credential: CREDENTIAL || undefined };
  }

  onApproval({ key }) {
    this.#log.results.push(key);
    return key === "never handled" ? new Promise(() => {}) : undefined;
  }

  onError(error) {
    this.#log.errors.push(error.message);
  }

  approvalCallback() {
    return this.ctx.storage.kv.get("callback");
  }

  callBack(callback) {
    this.ctx.storage.kv.put("callback", callback);
  }

  /** Calls a method as the object's own code does. Returns an error's code, or the status of the approval. */
  own(method, ...args) {
    return this[method](...args).then(
      (found) => found?.outcome ?? found?.status,
      (error) => error.code,
    );
  }

  findOnEndpoint(key) {
    return this.use((endpoint) => findApproval(endpoint, key));
  }

  /** Returns the listed keys, each with its receipt. */
  async receipts(options) {
    const receipts = {};
    for await (const { key, result } of this.listApprovals(options))
      receipts[key] = result ? await (await result.receipt()).text() : null;
    return receipts;
  }

  /** Leaves a request as it was stored before requests had owners. */
  async removeOwner(key) {
    await this.use(({ values }) => values.update(`approvals/asked/${key}`, ({ owner, ...asked }) => asked));
  }

  log() {
    return { ...this.#log, isAsleep: this.ctx.storage.kv.get("conclave.schedule")?.unclosed === 0 };
  }
}

/** Like a careless app, it also lets in a cookie and a user. */
function authenticate(request) {
  if (request.headers.has("cookie")) return { agent: "shop" };
  const [, name] = /^Bearer ([\w-]+)/.exec(request.headers.get("authorization")) ?? [];
  if (name === "user") return { user: "dana" };
  return agentWithSecret(name, `${name}.has-this-secret-in-the-tests-only`)(request);
}

/** The operator of the agent NAME has the secret of `operator.NAME`. */
function authenticateOperator(request) {
  const [, name] = /^Bearer operator\.([\w-]+)/.exec(request.headers.get("authorization")) ?? [];
  return agentWithSecret(name, `operator.${name}.has-this-secret-in-the-tests-only`)(request);
}

export default {
  async fetch(request, env) {
    const answer = await routeApprovals(request, env.AGENT, { authenticate, authenticateOperator });
    if (answer) return answer;
    const [, name, method] = new URL(request.url).pathname.split("/");
    const agent = env.AGENT.getByName(name);
    if (method === "webhook") return agent.fetch(request);
    return Response.json({ result: await agent[method](...(await request.json())) });
  },
};
