// The starter's Worker, adapted to the binding name that `AgentObjects` uses and extended with test methods for
// `AgentObjects.call`. support/template_worker.mjs runs a copy of this file against either template.
import { Approvals } from "@conclave/client/cloudflare";
import { agentLinks } from "../../target/client-package/dist/cloudflare/approvals/agent_link.js";
import worker, {
  Assistant as RealAssistant,
  ConclaveRegistry as RealRegistry,
} from "../../apps/cli/init/templates/chat/worker/index.ts";
import { ActionFailure } from "../../apps/cli/init/templates/chat/worker/action.ts";
import { ACTIONS } from "../../apps/cli/init/templates/chat/worker/actions.ts";
import { WORDING } from "../../apps/cli/init/templates/chat/worker/wording.ts";

export * from "../../apps/cli/init/templates/chat/worker/index.ts";

let isRegistryDown = false;

// The tests decide when a refund that hangs ends, however slow the machine is.
if (ACTIONS.refund) ACTIONS.refund.timeoutMs = 300_000;

/** The signal that each attempt of `stall` received. */
const stallSignals = [];
/** Ignores its signal, and never finishes its first attempt. */
ACTIONS.stall = {
  ...ACTIONS.order,
  timeoutMs: 1,
  run: (_terms, { signal }) => (stallSignals.push(signal) === 1 ? new Promise(() => {}) : undefined),
};
/**
 * Has a description with a direction mark, as `Intl` formats a price in Persian, and fails with a look-alike letter.
 */
ACTIONS.persian = {
  ...ACTIONS.order,
  describe: () => "بازپرداخت \u200eریال\u00a0۱٬۲۳۵",
  run({ item }) {
    if (item === "fail") throw new ActionFailure("We have no iPhone\u044b.");
  },
};

export class ConclaveRegistry extends RealRegistry {
  call(...args) {
    if (isRegistryDown) throw new Error("the Registry is down");
    return super.call(...args);
  }
}

export class Assistant extends RealAssistant {
  #repeats = false;
  #gate;
  #isProgram = false;
  #isAbandoned = false;
  #firedTimers = [];
  #undo;
  #pausing;
  /** Mock methods that override the endpoint's methods inside `withEndpoint`. */
  #overrides = {};

  /** While `isLate` is set, makes every post appear to the agent to have arrived long ago. */
  setLate(isLate) {
    this.#overrides.receivedAt = isLate ? async () => [1] : undefined;
  }

  /**
   * While `isOvertaken` is set, makes the agent's own posts appear to have been certified after the replies to them.
   */
  setOvertaken(isOvertaken) {
    const proof = async (endpoint, ...args) => {
      const post = await endpoint.proof(...args);
      return post.author === endpoint.address ? { ...post, position: post.position + 2 } : post;
    };
    this.#overrides.proof = isOvertaken ? proof : undefined;
  }

  withEndpoint(action) {
    const get = (endpoint, key) => this.#overrides[key]?.bind(undefined, endpoint) ?? endpoint[key];
    return super.withEndpoint((endpoint) => action(new Proxy(endpoint, { get })));
  }

  /**
   * Makes the next call of `onMessage` or `onErase` block until `release` is called, after the library's own checks
   * have passed.
   */
  hold() {
    this.#gate = { reached: Promise.withResolvers(), opened: Promise.withResolvers() };
  }

  whenHeld() {
    return this.#gate.reached.promise;
  }

  release() {
    this.#gate.opened.resolve();
  }

  /**
   * Makes the agent handle the next message twice, as it would after crashing before storing its reply. A real retry
   * would take a minute.
   */
  repeatNext() {
    this.#repeats = true;
  }

  /** While `isProgram` is set, makes every message appear to come from an agent that is not a user's device. */
  setProgram(isProgram) {
    this.#isProgram = isProgram;
  }

  async onMessage(message, given) {
    const context = this.#isProgram ? { ...given, from: message.author } : given;
    await this.#passGate();
    if (this.#isAbandoned) return this.#abandon(message, context);
    if (this.#repeats) await super.onMessage(message, context);
    this.#repeats = false;
    return super.onMessage(message, context);
  }

  /** Makes the next call of `onMessage` continue after its timeout. Its reply says whether it threw. */
  abandonNext() {
    this.#isAbandoned = true;
  }

  async #abandon(message, context) {
    this.#isAbandoned = false;
    const [{ status }] = await Promise.allSettled([
      super.onMessage(message, { ...context, signal: AbortSignal.abort() }),
    ]);
    return status;
  }

  async onErase(user) {
    await this.#passGate();
    await super.onErase?.(user);
  }

  async #passGate() {
    this.#gate?.reached.resolve();
    await this.#gate?.opened.promise;
  }

  onTimer(name) {
    this.#firedTimers.push(name);
  }

  setOwnTimer(name) {
    return this.setTimer(name, Date.now());
  }

  firedTimers() {
    return this.#firedTimers;
  }

  /** Returns why the first attempt of `stall` was aborted. */
  stallAbortReason() {
    return stallSignals[0].reason?.name;
  }

  /** Changes the description of `order` until `undo` is called, as a deploy would. */
  reword() {
    const { order } = ACTIONS;
    ACTIONS.order = { ...order, describe: ({ item }) => `Order ${item} for €100` };
    this.#undo = () => void (ACTIONS.order = order);
  }

  /** Invalidates the signatures in every excerpt, until `undo` is called or the agent closes. */
  corruptExcerpts() {
    return this.withEndpoint((endpoint) => {
      const { excerpt } = endpoint;
      endpoint.excerpt = async (...args) => {
        const { file, states } = await excerpt(...args);
        return { states, file: new Blob([(await file.text()).replace(/"signature":"..../g, '"signature":"AAAA')]) };
      };
      this.#undo = () => void (endpoint.excerpt = excerpt);
    });
  }

  /** Returns the message with which a further `Approvals` is rejected. */
  addApprovals(options) {
    try {
      return new Approvals(this, { actions: ACTIONS, wording: WORDING, ...options });
    } catch (error) {
      return error.message;
    }
  }

  startPausing() {
    this.#pausing = this.pause();
  }

  whenPaused() {
    return this.#pausing;
  }

  undo() {
    this.#undo();
  }

  hasCertified(address, hash) {
    return this.withEndpoint(
      async (endpoint) => (await endpoint.history(address, { last: 1 })).entries[0].hash === hash,
    );
  }

  stored(prefix) {
    return Array.from(this.ctx.storage.kv.list({ prefix }), ([, value]) => value);
  }

  /** Changes an order's stored description so that it no longer matches the one its action generates. */
  redescribeOrder(id) {
    this.ctx.storage.sql.exec(`UPDATE "conclave.orders" SET description = 'An older wording' WHERE id = ?`, id);
  }

  /** Makes the app's code throw whenever it resolves an order's action. */
  breakOrder(id) {
    this.ctx.storage.sql.exec(`UPDATE "conclave.orders" SET proposal = 'null' WHERE id = ?`, id);
  }

  setRegistryDown(isDown) {
    isRegistryDown = isDown;
  }

  /** Moves an order's approval into the past, and makes its job due now. */
  ageOrder(id, ms) {
    this.ctx.storage.sql.exec('UPDATE "conclave.orders" SET approvedAt = approvedAt - ? WHERE id = ?', ms, id);
    agentLinks.get(this).approvals.queue.schedule({ name: id, dueAt: Date.now(), attempts: 0, state: null });
  }

  /** Adds jobs until the agent has reached its limit on orders. */
  fillOrders() {
    const statement = `INSERT INTO "conclave.jobs" VALUES ('order', ?, 9e12, 0, 'null')`;
    for (let count = 0; count < 1_000; count++) this.ctx.storage.sql.exec(statement, `filler:${count}`);
  }

  clearOrders() {
    this.ctx.storage.sql.exec(`DELETE FROM "conclave.jobs" WHERE name GLOB 'filler:*'`);
  }

  hasJob(name) {
    return this.ctx.storage.sql.exec('SELECT 1 FROM "conclave.jobs" WHERE name = ?', name).toArray().length > 0;
  }

  /** Stores the orders' jobs as the timers of 0.9.0, beside its table of records with one row. */
  storeJobsAsRelease09() {
    const { sql, kv } = this.ctx.storage;
    sql.exec(`CREATE TABLE "conclave.timers" AS SELECT 'order:' || name AS name, 0 AS dueAt, 0 AS attempts
      FROM "conclave.jobs" WHERE kind = 'order'`);
    sql.exec(`CREATE TABLE "conclave.records" AS SELECT 'agent:recorded' AS address,
      NULL AS dueAt, 0 AS notBefore, 0 AS attempts, 0 AS isBehind, '{}' AS progress`);
    sql.exec('DROP TABLE "conclave.jobs"');
    kv.delete("conclave.jobs-version");
  }

  forget(address) {
    return this.withEndpoint((endpoint) => endpoint.forget(address));
  }

  hasConversation(address) {
    return this.withEndpoint(async (endpoint) =>
      (await endpoint.conversations()).some((one) => one.address === address),
    );
  }

  ageQuestion(prefix, ms) {
    const [[key, question]] = this.ctx.storage.kv.list({ prefix });
    this.ctx.storage.kv.put(key, { ...question, expiresAt: question.expiresAt - ms });
  }
}

export default {
  async fetch(request, env, ctx) {
    const [, name, method] = new URL(request.url).pathname.split("/");
    if (name !== "assistant") return worker.fetch(request, { ...env, Assistant: env.ASSISTANT }, ctx);
    return Response.json({ result: await env.ASSISTANT.getByName(name)[method](...(await request.json())) });
  },
};
