// @ts-nocheck
// The app of the simulated year: an agent that asks for approvals, writes to users and answers messages, in one or two processes.
// It uses the public API, except to pass small limits. The record of its requests comes from its store, so that the checkers need no call.

import { requestApproval, submitApproval, withdrawApproval } from "../../../apps/approvals/src/index.ts";
import { buildApprovalParts } from "../../../apps/approvals/src/parts.ts";
import * as app from "../../../web-client/ts/app.ts";
import { Engine } from "./engine.mjs";
import { identityOf } from "./identity.mjs";
import { nameOf, Page } from "./page.mjs";
import { Process } from "./process.mjs";

const ASKED = "approvals/asked/";

export class Shop {
  /** By key. `id` and `storedAt` are set when a request is stored, and `endings` has each outcome that was stored for it. */
  requests;
  /** The calls that were refused, and that no checker has seen yet. */
  refusals = [];
  /** The texts that the handler has got, in order. It may get one again after a crash. */
  handled = [];
  /** The addresses of its former agents. */
  formerly = [];
  /** The first one runs `serve`. */
  processes = [];
  /** How long a process stays down after it has stopped. */
  downMs = 0;
  #world;
  #changedAt = 0;

  constructor(world, options) {
    [this.#world, this.options] = [world, options];
    this.beginAgent("shop");
  }

  /** Registers an agent with an empty store. */
  beginAgent(name) {
    this.requests = new Map();
    this.engine = new Engine(this.#world, identityOf(name));
    this.address = this.engine.address;
    this.engine.onValue = (key, json) => key.startsWith(ASKED) && json && this.noteStored(JSON.parse(json));
  }

  /** Since when it is online, and no process has stopped or started. */
  get steadySince() {
    return this.processes[0].isRunning ? Math.max(this.engine.onlineSince, this.#changedAt) : Infinity;
  }

  get running() {
    return this.processes.filter(({ isRunning }) => isRunning);
  }

  get openRequests() {
    return [...this.requests.values()].filter(({ id, endings }) => id !== undefined && endings.length === 0);
  }

  requestWithId(id) {
    return this.requests.values().find((request) => request.id === id);
  }

  hasValuesOf(key) {
    return this.engine.database.peek(ASKED + key) !== undefined;
  }

  /** Whether a device's posts count. With `newDevices: "ask"`, that holds for those of the first lookup, and for the accepted ones. */
  accepts({ user, address }) {
    const list = this.engine.database.peek(`users/list/${user.slice("user:".length)}`);
    const standing = list?.devices.find(({ agent }) => agent === address)?.standing;
    return !this.options.asksAboutNewDevices || !list?.hasBegun || (standing ?? "new") !== "new";
  }

  start(slot) {
    const { time } = this.#world;
    const process = new Process(this.engine, this.options);
    [this.processes[slot], this.#changedAt] = [process, time.now];
    process.onStop = () => {
      this.#world.trace?.(`the shop's process ${slot} has ${process.phase}`);
      this.#changedAt = time.now;
      time.after(this.downMs, () => this.processes[slot] === process && this.start(slot));
    };
    if (slot === 0) this.runApp(process);
    // The others must end without a call.
    for (const request of this.openRequests) if (request.isAwaited) this.#call(process, request);
  }

  runApp({ endpoint }) {
    buildApprovalParts(endpoint, { limits: this.#world.limits }).start();
    app.serve(endpoint, (message) => this.answer(message)).catch((error) => this.#world.fail(error));
  }

  answer(message) {
    this.handled.push(nameOf(message));
    return `re ${nameOf(message)}`;
  }

  /** `terms` has `to`, `need`, `causedBy`, `openMs` and `isAwaited`. Returns the request's record. */
  ask(process, { key = `r${this.requests.size}`, ...terms }) {
    const { now } = this.#world.time;
    const request = { ...terms, key, calledAt: now, expiresAt: now + terms.openMs, endings: [], results: [] };
    this.requests.set(key, request);
    this.#call(process, request);
    return request;
  }

  #call(process, request) {
    const { key, to, need, causedBy, expiresAt, isAwaited } = request;
    const options = { key, text: "Refund?", need, expiresAt, ...(causedBy && { causedBy }) };
    const calling = (isAwaited ? requestApproval : submitApproval)(process.endpoint, to, options);
    const dueFrom = () => (isAwaited && request.id !== undefined ? (request.endings[0]?.at ?? Infinity) : 0);
    void this.#follow(process, `the call for ${key}`, calling, request, dueFrom);
  }

  withdraw(process, request) {
    const { key } = request;
    void this.#follow(process, `the withdrawal of ${key}`, withdrawApproval(process.endpoint, key), request);
  }

  /** It also reads its list once, which stores values about its users. */
  async write(process, user, count) {
    // Two processes have no common order.
    process.page ??= new Page(this.#world, process, this.engine, `shop ${this.processes.indexOf(process)}`);
    const address = await process.page.addressWith([user]);
    if (address === undefined) return;
    await Promise.all(Array.from({ length: count }, () => process.page.write(address)));
    await this.#follow(process, "the shop's list", app.conversations(process.endpoint).load());
  }

  async accept(process, device) {
    device.acceptedAt = this.#world.time.now;
    await this.#follow(process, `accepting ${device.label}`, app.acceptDevice(process.endpoint, device.address));
  }

  /** Uses up the values with the app's own data, and deletes that after `ms`. */
  async fill(process, ms) {
    let size = 100_000;
    this.#world.time.after(ms, () => {
      size = 0;
      void this.engine.deleteValues("shop/");
    });
    while (size >= 1) {
      const key = `shop/${this.#world.time.tick()}`;
      await process.endpoint.values.put(key, "x".repeat(size)).catch(() => (size = Math.floor(size / 10)));
    }
  }

  async #follow(process, name, promise, request, dueFrom) {
    const result = await this.#world.follow(process, name, promise, dueFrom);
    const { value, error } = result;
    if (value?.outcome) request.results.push(value.outcome);
    if (error && error.code !== "closed") this.refusals.push({ name, error, request, at: this.#world.time.now });
    if (error && request) request.refusedAt = this.#world.time.now;
    return result;
  }

  noteStored({ request: { statement, hash }, ending }) {
    const { time } = this.#world;
    const request = this.requests.get(statement.payload.key);
    request.id ??= hash;
    request.storedAt ??= time.now;
    if (ending?.outcome.hash === request.endings.at(-1)?.hash) return;
    const { outcome } = ending?.outcome.statement.payload ?? {};
    const signers = ending?.decisions.map(({ agent }) => this.#world.deviceAt(agent));
    request.endings.push({ outcome, signers, hash: ending?.outcome.hash, at: time.now });
    this.#world.trace?.(`${request.key} is ${outcome}`);
  }
}
