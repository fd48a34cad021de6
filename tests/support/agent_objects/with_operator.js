// @ts-nocheck
// An app that includes the backend, an `AgentObject` and the operator route. `POST /NAME/METHOD` calls a method on the
// object NAME.

import { contentText, readFiles } from "@conclave/client";
import { AgentObject, authenticateWithSecret, routeOperator } from "@conclave/client/cloudflare";
import { routeConclave } from "conclave/worker";
import { waitUntilIdle } from "../internals.mjs";

export { ConclaveEntrypoint, ConclaveRegistry, ConclaveSequencer, ConclaveShard } from "conclave/worker";

export class Agent extends AgentObject {
  options() {
    return this.ctx.storage.kv.get("deployed") ?? {};
  }

  async onMessage({ content }) {
    for (const file of readFiles(content)) await this.withEndpoint((endpoint) => endpoint.download(file));
    return `re: ${contentText(content)}`;
  }

  onErase(user) {
    const { kv } = this.ctx.storage;
    if (kv.delete("fails once")) throw new Error("the app's database is down");
    kv.delete(`profile:${user}`);
  }

  put(key, value) {
    this.ctx.storage.kv.put(key, value);
  }

  /** Simulates a deploy with different options, which take effect the next time the agent opens. */
  deploy(options) {
    this.ctx.storage.kv.put("deployed", options);
  }

  runSql(statement) {
    return this.ctx.storage.sql.exec(statement).toArray();
  }

  send(address, text) {
    return this.withEndpoint((endpoint) => endpoint.send(address, text));
  }

  forget(address) {
    return this.withEndpoint((endpoint) => endpoint.forget(address));
  }

  /** Resolves once the agent has nothing left to publish, and has subscribed to all of its topics. */
  settle() {
    return this.withEndpoint((endpoint) => waitUntilIdle(endpoint, 0));
  }

  deleteValue(key) {
    return this.withEndpoint(({ values }) => values.delete(key));
  }

  /** Returns whether any of Conclave's tables or `storage.kv` contains `text`. Does not open the agent. */
  isStored(text) {
    const { sql, kv } = this.ctx.storage;
    const has = (cell) => (cell instanceof ArrayBuffer ? new TextDecoder().decode(cell) : String(cell)).includes(text);
    const tables = sql.exec("SELECT name FROM sqlite_master WHERE type = 'table' AND name GLOB 'conclave*'").toArray();
    const cells = tables.flatMap(({ name }) => [...sql.exec(`SELECT * FROM "${name}"`).raw()].flat());
    return [...cells, JSON.stringify([...kv.list()])].some(has);
  }

  /** Returns whether the runtime allows `PRAGMA secure_delete`, which makes SQLite overwrite deleted rows. */
  allowsSecureDelete() {
    try {
      this.ctx.storage.sql.exec("PRAGMA secure_delete = ON");
      return true;
    } catch (error) {
      if (error.message.includes("SQLITE_AUTH")) return false;
      throw error;
    }
  }
}

export default {
  async fetch(request, env, ctx) {
    const authenticateOperator = authenticateWithSecret("desk", env.CONCLAVE_OPERATOR_TOKEN);
    const answer =
      (await routeOperator(request, env.AGENT, { authenticateOperator })) ?? (await routeConclave(request, env, ctx));
    if (answer) return answer;
    const [, name, method] = new URL(request.url).pathname.split("/");
    if (name !== "desk") return new Response(null, { status: 404 });
    return Response.json({ result: await env.AGENT.getByName(name)[method](...(await request.json())) });
  },
};
