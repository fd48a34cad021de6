// @ts-nocheck
// The Worker of `worker.js`, whose agents can be renamed, with the operator's routes. The operator's secret is the object's name.

import { routeApprovals } from "@conclave/approvals/cloudflare";
import { AgentObject, routeOperator } from "@conclave/client/cloudflare";
import { placesOf, tablesOf } from "./places.js";
import router, { Agent as Plain } from "./worker.js";

export class Agent extends Plain {
  options(objectName) {
    const { isDatingRefused, ...naming } = this.ctx.storage.kv.get("deployed") ?? {};
    const refuses = (url) => isDatingRefused && url.endsWith("/Timestamp");
    const send = (url, init) => (refuses(url) ? new Response(null, { status: 404 }) : fetch(url, init));
    return { ...super.options(objectName), ...naming, fetch: send };
  }

  /** Stands for a deploy with other options. It takes effect at the next opening. */
  deploy(options) {
    this.ctx.storage.kv.put("deployed", options);
  }

  onApproval(result) {
    if (result.key.startsWith("unhandled")) throw new Error("refused by the app");
    return result.key === "hanging" ? new Promise(() => undefined) : super.onApproval(result);
  }

  /** Does what Vite's plugin does after a save. Returns whether the first instance's endpoint had closed when the second's opened. */
  async reload() {
    let hasClosed = false;
    await this.use((endpoint) => void endpoint.closed.then(() => (hasClosed = true)));
    return new Agent(this.ctx, this.env).use(() => hasClosed);
  }

  /** Opens the agent as a plain `AgentObject`, as after a deploy with that base class. Returns its address, or the error's code. */
  startPlain() {
    const plain = Object.assign(new AgentObject(this.ctx, this.env), { options: (name) => this.options(name) });
    return plain.start().catch(({ code }) => code);
  }

  /** The same for an object of a release that had no receipt store, and so has its requests only in the values. */
  async startPlainWithoutReceipts() {
    const { kv } = this.ctx.storage;
    const version = kv.get("conclave.receipts");
    kv.delete("conclave.receipts");
    const result = await this.startPlain();
    if (version !== undefined) kv.put("conclave.receipts", version);
    return result;
  }

  orderWithFile(to, key) {
    return this.requestApproval(to, { key, text: "Buy?", files: [new File(["an offer"], "offer.txt")] });
  }

  async find(key) {
    const found = await this.findApproval(key);
    const receipt = await (await found?.result?.receipt())?.text();
    return found && { status: found.status, addressees: found.addressees, receipt };
  }

  async fileOf(key) {
    return (await (await this.findApproval(key)).result.files[0].blob()).text();
  }

  statuses(options) {
    return Array.fromAsync(this.listApprovals(options), ({ key, status }) => `${key} ${status}`);
  }

  valueKeys(prefix) {
    return this.use(async ({ values }) => (await values.list(prefix)).map(([key]) => key));
  }

  deleteValue(key) {
    return this.use(({ values }) => values.delete(key));
  }

  tables() {
    return tablesOf(this.ctx.storage);
  }

  placesOf(text) {
    return placesOf(this.ctx.storage, text);
  }

  /** Makes the former stores 30 days older. */
  async ageFormerStores() {
    const { kv } = this.ctx.storage;
    const lineage = kv.get("conclave.lineage");
    const formerStores = lineage.formerStores.map((store) => ({ ...store, since: store.since - 30 * 86_400_000 }));
    kv.put("conclave.lineage", { ...lineage, formerStores });
    await this.ctx.storage.setAlarm(Date.now());
  }
}

const authenticateOperator = ({ headers }) => ({ agent: headers.get("authorization") });

export default {
  async fetch(request, env) {
    // An app that has added approvals, and has kept the client's route.
    if (request.headers.get("authorization") === "Bearer old-route") {
      const answer = await routeOperator(request, env.AGENT, { authenticateOperator: () => ({ agent: "lost" }) });
      return answer ?? new Response(null, { status: 404 });
    }
    return (await routeApprovals(request, env.AGENT, { authenticateOperator })) ?? router.fetch(request, env);
  },
};
