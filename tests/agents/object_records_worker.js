// The Worker for the tests of `onRecord`, which includes the backend. Each agent keeps a summary of every call in its
// own storage. The agent `plain` has no `onRecord`.

import { contentText, Endpoint } from "@conclave/client";
import app, { Agent as Base } from "../support/agent_objects/with_operator.js";

export { ConclaveEntrypoint, ConclaveRegistry, ConclaveSequencer, ConclaveShard } from "conclave/worker";

const POLL_MS = 50;

/** The digests of the files whose downloads fail. */
const unreachable = new Set();
/** The digests of the files whose downloads wait, and whether one is waiting. */
const stalled = new Map();
const { download } = Endpoint.prototype;
Endpoint.prototype.download = async function (file, options) {
  if (stalled.has(file.digest)) stalled.set(file.digest, true);
  while (stalled.has(file.digest)) await scheduler.wait(POLL_MS);
  return unreachable.has(file.digest) ? Promise.reject(new Error("offline")) : download.call(this, file, options);
};

export class Agent extends Base {
  onMessage = undefined;

  constructor(ctx, env) {
    super(ctx, env);
    if (ctx.id.name === "plain" && !ctx.storage.kv.get("has onRecord")) this.onRecord = undefined;
  }

  async onRecord({ name, address, file, report, hasWarnings, posts, files, missingFiles }, { endpoint }) {
    const { kv, sql } = this.ctx.storage;
    const fault = kv.get(`fault:${address}`);
    const summary = {
      name,
      fault,
      hasWarnings,
      bytes: file.size,
      verdict: report.verdict,
      marks: report.messages.map(({ marks }) => marks.map(({ kind }) => kind)),
      from: posts[0].position,
      posts: posts.map(({ from, content, isNew, isReliable }) => [
        from,
        contentText(content).slice(0, 20),
        isNew,
        isReliable,
      ]),
      files: await Promise.all(files.map(async ({ name, blob }) => [name, await blob.slice(0, 20).text()])),
      missingFiles: missingFiles.map(({ name, reason }) => [name, reason]),
    };
    sql.exec("CREATE TABLE IF NOT EXISTS calls (address, summary)");
    sql.exec("INSERT INTO calls VALUES (?, ?)", address, JSON.stringify(summary));
    if (fault === "throw") throw new Error("the bucket is down");
    if (fault === "stall") {
      while (kv.get(`fault:${address}`)) await scheduler.wait(POLL_MS);
      kv.put(`profile:${posts[0].from}`, "stored late");
    }
    if (kv.get("forgets")) await endpoint.forget(address);
    if (fault !== "reset") return;
    kv.delete(`fault:${address}`);
    await this.ctx.storage.sync();
    this.ctx.abort("planted");
  }

  setUnreachable(digest, isUnreachable) {
    if (isUnreachable) unreachable.add(digest);
    else unreachable.delete(digest);
  }

  setStalled(digest, isStalled) {
    if (isStalled) stalled.set(digest, false);
    else stalled.delete(digest);
  }

  isDownloadWaiting(digest) {
    return stalled.get(digest);
  }

  onError(error, ids) {
    this.ctx.storage.kv.put("last error", error.message);
    super.onError(error, ids);
  }

  get(key) {
    return this.ctx.storage.kv.get(key);
  }

  /** Returns the number of posts that the agent has certified in a conversation. */
  certified(address) {
    return this.withEndpoint(async (endpoint) => (await endpoint.history(address, { last: 1 })).total);
  }

  /** Stores a conversation's export in two chunks, as 0.9.0 did after a failed call. */
  async holdAsRelease09(address, name) {
    const bytes = await (await this.withEndpoint((endpoint) => endpoint.export(address))).arrayBuffer();
    const { sql } = this.ctx.storage;
    sql.exec(`CREATE TABLE "conclave.held-records" (address TEXT, offset INTEGER, firstPost INTEGER NOT NULL,
      endPost INTEGER NOT NULL, name TEXT NOT NULL, bytes BLOB NOT NULL, PRIMARY KEY (address, offset))`);
    for (const [offset, end] of [[999], [0, 999]])
      sql.exec(
        `INSERT INTO "conclave.held-records" VALUES (?, ?, 0, 1, ?, ?)`,
        address,
        offset,
        name,
        bytes.slice(offset, end),
      );
  }

  remove(key) {
    this.ctx.storage.kv.delete(key);
  }

  calls(address) {
    const { sql } = this.ctx.storage;
    if (!this.tables().includes("calls")) return [];
    return [...sql.exec("SELECT summary FROM calls WHERE address = ?", address)].map((row) => JSON.parse(row.summary));
  }

  tables() {
    return [...this.ctx.storage.sql.exec("SELECT name FROM sqlite_master")].map(({ name }) => name);
  }

  keys() {
    return [...this.ctx.storage.kv.list()].map(([key]) => key);
  }

  async reset() {
    await this.ctx.storage.sync();
    this.ctx.abort("planted");
  }
}

export default {
  async fetch(request, env, ctx) {
    const [, name, method] = new URL(request.url).pathname.split("/");
    if (name === "conclave") return app.fetch(request, env, ctx);
    try {
      return Response.json({ result: await env.AGENT.getByName(name)[method](...(await request.json())) });
    } catch (error) {
      return new Response(error.message, { status: 500 });
    }
  },
};
