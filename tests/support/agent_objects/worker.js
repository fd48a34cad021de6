// @ts-nocheck
// A Worker whose agents reply to each message with "re: " followed by its text. `POST /NAME/METHOD` calls a method on
// the object NAME.

import { contentText, Endpoint } from "@conclave/client";
import { acceptDevice, listDevices } from "@conclave/client/app";
import { AgentObject } from "@conclave/client/cloudflare";
import { nextTask } from "../../../target/client-package/dist/time/yield.js";

/** A weak reference to the memory of the most recent wasm instance. */
let memory;
/** The size of the largest wasm memory so far, in bytes. */
let wasmBytesMax = 0;
const updateWasmPeak = () => (wasmBytesMax = Math.max(wasmBytesMax, memory?.deref()?.buffer.byteLength ?? 0));
const { instantiate } = WebAssembly;
WebAssembly.instantiate = async (...args) => {
  const instance = await instantiate(...args);
  memory = new WeakRef(instance.exports.memory);
  return instance;
};

/**
 * The initial counters of an object. `otherWrites` counts writes to `storage.kv` and to the alarm, each of which
 * Cloudflare bills as a row.
 */
const NO_COUNTS = { instances: 0, openings: 0, resets: 0, publishes: 0, otherWrites: 0 };

/** The activity log of each object, by name. A log survives a reset of its object, but not a restart of the process. */
const logs = new Map();
const logOf = (name) => logs.get(name) ?? logs.set(name, { ...NO_COUNTS, handled: [], errors: [] }).get(name);

/**
 * The original `close`, which is wrapped below to record an endpoint's publish count and wasm memory size. Wasm memory
 * never shrinks, so its size at close is its peak.
 */
const { close } = Endpoint.prototype;
Endpoint.prototype.close = async function () {
  const log = logOf(this.name);
  log.publishes += (await this.statistics().catch(() => undefined))?.publish ?? 0;
  log.wasmBytes = memory.deref()?.buffer.byteLength;
  updateWasmPeak();
  return close.call(this);
};

const tableOf = (table) => `"conclave/agent/${table}"`;

export class Agent extends AgentObject {
  #log = logOf(this.ctx.id.name ?? this.ctx.storage.kv.get("conclave.identity").objectName);

  constructor(ctx, env) {
    super(ctx, env);
    this.#log.instances += 1;
    const counted = (owner, method) => {
      const write = owner[method].bind(owner);
      owner[method] = (...args) => ((this.#log.otherWrites += 1), write(...args));
    };
    const { kv } = ctx.storage;
    Object.defineProperty(ctx.storage, "kv", { value: kv });
    for (const method of ["put", "delete"]) counted(kv, method);
    counted(ctx.storage, "setAlarm");
    const commit = ctx.storage.transactionSync.bind(ctx.storage);
    ctx.storage.transactionSync = (work) => {
      commit(work);
      if (this.#log.fault === undefined || (this.#log.fault.commits -= 1) !== 0) return;
      if (this.#log.fault.isInTurn) this.#reset();
      else setTimeout(() => this.#reset());
    };
  }

  #reset() {
    this.#log.resets += 1;
    this.ctx.abort("planted");
  }

  options(name) {
    this.#log.openings += 1;
    const quotaBytes = { known: 1e9 };
    const { CONCLAVE_URL: url, PUBLIC_URL, CREDENTIAL } = this.env;
    const webhook = `${PUBLIC_URL}/${name}/webhook`;
    const newDevices = name === "wary" ? "ask" : undefined;
    return { url, name, webhook, quotaBytes, newDevices, credential: CREDENTIAL || undefined };
  }

  onMessage({ content }) {
    const text = contentText(content);
    this.#log.handled.push(text);
    if (text.startsWith("quiet") || text.startsWith("re: ")) return undefined;
    if (text === "refused" && !this.ctx.storage.kv.get("isMended")) throw new Error("refused by the app");
    if (text === "stuck") return this.#untilReleased();
    if (text === "late") return this.#untilReleased().then(() => "re: late");
    if (text === "slow") return scheduler.wait(1_000);
    if (text.startsWith("bad")) return text === "bad: long" ? "x".repeat(40_000) : null;
    return `re: ${text}`;
  }

  async #untilReleased() {
    while (!this.#log.isReleased) await scheduler.wait(50);
  }

  /** Returns the peak wasm memory of any agent instance so far, in bytes. */
  wasmPeak() {
    return updateWasmPeak();
  }

  /** Unblocks the handlers of the messages `stuck` and `late`. */
  release() {
    this.#log.isReleased = true;
  }

  /** Sets the number of bytes counted against today's reply budget for `party`, and returns the previous value. */
  setUsage(party, bytes) {
    const { kv } = this.ctx.storage;
    const key = `conclave.replies.${party}`;
    const before = kv.get(key)?.bytes ?? 0;
    kv.put(key, { day: Math.floor(Date.now() / 86_400_000), bytes });
    return before;
  }

  onError(error, ids) {
    this.#log.errors.push(error.message);
    super.onError(error, ids);
  }

  /**
   * Simulates a hot reload by Vite's plugin, which creates a second instance of the object. Returns whether the first
   * instance's endpoint had closed by the time the second instance's endpoint opened.
   */
  async reload() {
    let hasClosed = false;
    await this.withEndpoint((endpoint) => void endpoint.closed.then(() => (hasClosed = true)));
    return new Agent(this.ctx, this.env).withEndpoint(() => hasClosed);
  }

  /**
   * Like `reload`, but the second instance does not open an endpoint. Resolves once the first instance's endpoint,
   * which is still in use, has closed.
   */
  reloadWhileBusy() {
    return this.withEndpoint(async (endpoint) => {
      void new Agent(this.ctx, this.env);
      await endpoint.closed;
    });
  }

  /** Calls `pause` without waiting for it. */
  beginRest() {
    void this.pause();
  }

  /** Returns whether a timer can fire while a loop yields with `nextTask`. */
  async yields() {
    let hasFired = false;
    setTimeout(() => (hasFired = true));
    for (let turn = 0; turn < 1_000 && !hasFired; turn++) await nextTask();
    return hasFired;
  }

  /** Keeps the agent open for the rest of the object's lifetime. */
  hold() {
    void this.withEndpoint(() => new Promise(() => {}));
  }

  pendingWebhooks() {
    return [...this.ctx.storage.kv.list({ prefix: "conclave.news." })].length;
  }

  mend() {
    this.ctx.storage.kv.put("isMended", true);
  }

  /** Sends `text` to the address `to`, and resolves once the post is stored. */
  say(to, text) {
    return this.withEndpoint(async (endpoint) => void (await endpoint.sendOnce(to, text, text, { until: "stored" })));
  }

  accept(address) {
    return this.withEndpoint((endpoint) => endpoint.accept(address));
  }

  block(address) {
    return this.withEndpoint((endpoint) => endpoint.block(address));
  }

  conversations() {
    return this.withEndpoint((endpoint) => endpoint.conversations());
  }

  forget(address) {
    return this.withEndpoint((endpoint) => endpoint.forget(address));
  }

  lookUp(user) {
    return this.withEndpoint((endpoint) => listDevices(endpoint, user, { maxAgeMs: 0 }));
  }

  acceptDevice(address) {
    return this.withEndpoint((endpoint) => acceptDevice(endpoint, address));
  }

  /** Wakes the agent, and adds the hash of each post that its events report to the log, until it sleeps. */
  watchPosts() {
    const watch = async (endpoint) => {
      for await (const { kind, hash } of endpoint.events()) if (kind === "post") (this.#log.posts ??= []).push(hash);
    };
    return this.withEndpoint((endpoint) => void watch(endpoint));
  }

  receivedAt(address, hashes) {
    return this.withEndpoint((endpoint) => endpoint.receivedAt(address, hashes));
  }

  waitingFor(address) {
    return this.withEndpoint((endpoint) => endpoint.waitingFor(address));
  }

  texts(address) {
    return this.withEndpoint((endpoint) =>
      Array.fromAsync(endpoint.history(address), ({ content }) => contentText(content)),
    );
  }

  /**
   * Returns the keys in the store's `table` that contain `text`, each split into its string components. Does not open
   * the agent.
   */
  keys(table, text) {
    const found = this.ctx.storage.sql.exec(
      `SELECT key FROM ${tableOf(table)} WHERE instr(key, CAST(? AS BLOB))`,
      text,
    );
    const parts = found.toArray().map(({ key }) => new TextDecoder().decode(key).slice(1, -1).split("\0\x02"));
    const places = new Set(parts.map((key) => JSON.stringify([table, ...key])));
    // Apply the journal, because even in a closed store it holds changes that have not been written to the tables. A
    // journal line without a row is a deletion.
    for (const { value } of this.ctx.storage.sql.exec(`SELECT value FROM ${tableOf("recent_changes")}`))
      for (const [place, row] of new TextDecoder()
        .decode(value)
        .split("\n")
        .map((line) => line.split("\t")))
        if (place.startsWith(`["${table}",`) && place.includes(text))
          places[row === undefined ? "delete" : "add"](place);
    return [...places].map((place) => JSON.parse(place).slice(1));
  }

  /**
   * Returns the names of the store's tables that contain any of `texts` in a key or value, including in outdated rows.
   * Does not open the agent.
   */
  tablesWith(texts) {
    const { sql } = this.ctx.storage;
    const has = (table, text) =>
      sql.exec(`SELECT 1 FROM "${table}" WHERE instr(key, CAST(?1 AS BLOB)) OR instr(value, CAST(?1 AS BLOB))`, text);
    const tables = sql.exec("SELECT name FROM sqlite_master WHERE type = 'table' AND name LIKE 'conclave/agent/%'");
    return tables
      .toArray()
      .filter(({ name }) => texts.some((text) => has(name, text).toArray().length > 0))
      .map(({ name }) => name.split("/").at(-1));
  }

  /** Corrupts the certified records of the conversation with `address`. Call it while the agent is asleep. */
  damage(address) {
    const id = this.keys("summaries", address)
      .find(([index]) => index === "address")
      .at(-1);
    const statement = `UPDATE ${tableOf("certified_records")} SET value = x'00' WHERE instr(key, CAST(? AS BLOB))`;
    this.ctx.storage.sql.exec(statement, id);
  }

  /** Returns a summary of the object's alarm and key-value storage, without opening the agent. */
  async stored() {
    const { kv } = this.ctx.storage;
    const alarm = await this.ctx.storage.getAlarm();
    const signingKey = kv.get("conclave.identity")?.signingKey;
    return {
      alarm,
      keys: [...kv.list()].length,
      signingKey: signingKey && [...signingKey],
      ...kv.get("conclave.schedule"),
      ...kv.get("conclave.patrol"),
    };
  }

  storageBytes() {
    return this.ctx.storage.sql.databaseSize;
  }

  /**
   * Makes a sleeping agent's periodic sweep (the check for lost webhooks) due now. If `scrubs` is true, its scrub (the
   * verification of its store) becomes due as well.
   */
  async maintain(scrubs) {
    const { storage } = this.ctx;
    const due = { sweptAt: 0, scrubbedAt: scrubs ? 0 : Date.now() };
    storage.kv.put("conclave.patrol", { ...storage.kv.get("conclave.patrol"), ...due });
    await storage.setAlarm(Date.now());
  }
}

export default {
  async fetch(request, env) {
    const [, name, method] = new URL(request.url).pathname.split("/");
    if (method === "log") return Response.json({ result: logOf(name) });
    if (method === "resetAfter") {
      // Schedule a reset of the object after a later commit, either in the same event loop turn or just after it. The
      // Worker handles this request itself, because the reset could discard a response from the object.
      const [commits, isInTurn] = await request.json();
      logOf(name).fault = { commits, isInTurn };
      return Response.json({});
    }
    const agent = env.AGENT.getByName(name);
    if (method === "webhook") return agent.fetch(request);
    try {
      return Response.json({ result: await agent[method](...(await request.json())) });
    } catch (error) {
      return new Response(error.message, { status: 500 });
    }
  },
};
