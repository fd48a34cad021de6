// @ts-nocheck
// Everything in one simulated year: the shop, its users' devices, the deployment, and the record that the checkers read.

import { readContent } from "../../../web-client/ts/rules/content/read.ts";
import { QUIET_MS, SOON } from "./checkers.mjs";
import { Device } from "./device.mjs";
import { seedCrypto } from "./identity.mjs";
import { SMALL_LIMITS } from "./limits.mjs";
import { ObjectShop } from "./object_shop.mjs";
import { Operator } from "./operator.mjs";
import { nameOf } from "./page.mjs";
import { Registry } from "./registry.mjs";
import { Scheduler } from "./scheduler.mjs";
import { Shop } from "./shop.mjs";
import { isFair } from "./talk_checkers.mjs";

/** The last one floods, and is never asked together with others. */
export const USERS = ["user:ann", "user:ben", "user:cem", "user:mal"];

let current;
process.on("unhandledRejection", (error) => current.fail(error));

export class World {
  users = USERS;
  limits = SMALL_LIMITS;
  /** The names of the limits that something has reached. */
  limitsMet = new Set();
  /** When the last event has ended. It is `Infinity` during one. */
  lastEventAt = 0;
  /** By address. */
  engines = new Map();
  devices = [];
  /** The calls of the public API that have not settled. */
  calls = new Set();
  /** The decisions that devices have published, with their `device`, their time `at` and their `tick`. */
  decisions = [];
  /** The warnings and errors that no checker has seen yet. */
  reports = [];
  /** Each `Page` that may still be open. */
  pages = new Set();
  /** The posts whose `send` in a view has resolved, with their `name`, their author's `side`, their `hash` and the time `at`. */
  posts = [];
  /** What pages have recorded, and no checker has seen yet. */
  readings = [];
  vanishedRows = [];
  signOuts = [];
  unfairRefusals = [];
  /** By topic: the names of its published messages. */
  messages = new Map();
  #readMarks = new Map();
  #faults = [];
  #failure;

  /** `trace` gets a line for each event, and each line of the log. */
  constructor({ seed, asksAboutNewDevices }, { isObject, checkers, trace, only }) {
    current = this;
    if (trace) this.trace = (line) => trace(`${new Date(this.time.now).toISOString()} ${line}`);
    this.time = new Scheduler(seed);
    seedCrypto(this.time.draw);
    this.registry = new Registry(this.time);
    this.shop = new (isObject ? ObjectShop : Shop)(this, { asksAboutNewDevices });
    this.shop.start(0);
    this.operator = new Operator(this);
    this.checkers = (only ? [only] : Object.keys(checkers)).map((name) => ({ name, check: checkers[name](this) }));
  }

  /** Lets time pass. The checkers look when the last event should have had its effect, before users leave their views, when all is quiet, and at the end. */
  async pass(ms) {
    const start = this.time.now;
    for (const afterMs of [SOON + 1, 5 * SOON, QUIET_MS].filter((early) => 2 * early < ms).concat(ms)) {
      await this.time.advance(start + afterMs - this.time.now);
      // Node reports an unhandled rejection only between two turns of its loop.
      await new Promise(setImmediate);
      if (this.#failure !== undefined) throw this.#failure;
      for (const { name, check } of this.checkers)
        for (const problem of check()) throw new Error(`${name}: ${problem}`);
    }
  }

  /** Ends the year with an error, from code that cannot throw to the test. */
  fail(error) {
    this.#failure ??= error;
  }

  /**
   * Follows a call of the public API, and resolves with `{ value }` or `{ error }`.
   * `dueFrom` returns the time from which nothing keeps the call from settling.
   */
  async follow(process, name, promise, dueFrom) {
    const { now } = this.time;
    const call = { process, name, dueFrom: () => Math.max(now, dueFrom?.() ?? 0) };
    this.calls.add(call);
    const result = await promise.then(
      (value) => ({ value }),
      (error) => ({ error }),
    );
    this.calls.delete(call);
    this.trace?.(`${name} settles: ${result.error ?? result.value?.outcome ?? "ok"}`);
    if (result.error && result.error.code === undefined) this.fail(result.error);
    return result;
  }

  /** Records a fault that begins now. Its effects may last `recoveryMs` longer than the fault. Without `user`, it is the shop's. */
  noteFault(kind, { user, ms, recoveryMs = 0 }) {
    this.#faults.push({ kind, user, until: this.time.now + ms + recoveryMs });
  }

  noteRefusal(refusal) {
    if (!isFair(this, refusal)) this.unfairRefusals.push(refusal);
  }

  /** What a member has marked in a conversation, by hash: `reading` from the call of `markRead`, and `read` when that has resolved. */
  readMarksOf(side) {
    if (!this.#readMarks.has(side)) this.#readMarks.set(side, new Map());
    return this.#readMarks.get(side);
  }

  noteLimit(name) {
    this.limitsMet.add(name);
  }

  /** While the shop does not read a user, that is a fault. Its exponential backoff may then wait as long again. */
  noteVerdict(side) {
    const { engine, address, verdict, phase } = side;
    const { now } = this.time;
    this.trace?.(`${engine.identity.label} and ${this.labelOf(address)}: ${phase}, ${verdict}`);
    if (engine !== this.shop.engine) return;
    const fault = this.#faults.find((one) => one.side === side && one.until === Infinity);
    if (fault !== undefined) fault.until = now + (now - fault.since) + SOON;
    if (verdict === "read" || phase === "forgotten" || !side.isDirect) return;
    this.#faults.push({ kind: "unread", user: this.deviceAt(address).user, side, since: now, until: Infinity });
  }

  /** When the faults of these kinds have lost their effect on the shop and on these users. It may be in the future. */
  recoveredAt(kinds, users = USERS) {
    const faults = this.#faults
      .filter(({ kind, user }) => kinds.includes(kind) && (!user || users.includes(user)))
      .filter(({ side }) => side === undefined || side.engine === this.shop.engine);
    return Math.max(0, ...faults.map(({ until }) => until));
  }

  addDevice(user) {
    const device = new Device(this, user, `${user.slice("user:".length)}-${this.devicesOf(user).length}`);
    this.devices.push(device);
    device.open();
    return device;
  }

  devicesOf(user) {
    return this.devices.filter((device) => device.user === user);
  }

  deviceAt(address) {
    return this.devices.find((device) => device.address === address);
  }

  /** An address with labels in place of names. */
  labelOf(address) {
    return address.replace(/^\w+:/, "").replace(/[^,]+/g, (name) => this.engines.get(`agent:${name}`).identity.label);
  }

  retire(address) {
    this.registry.retire(address);
    this.deviceAt(address).noteBarred();
  }

  setSuspended(user, isSuspended) {
    this.registry.suspended[isSuspended ? "add" : "delete"](user);
    for (const device of this.devicesOf(user)) isSuspended ? device.noteBarred() : device.engine.reconnect();
  }

  /** Answers a device's call of the history route. */
  serveHistory({ address }, { searchParams }) {
    const device = this.deviceAt(address);
    const { status, body } = this.shop.historyPage(device.user, searchParams.get("after") ?? undefined);
    device.history = { at: this.time.now, keys: this.shop.model.keysOf(device.user) };
    // A blob's stream would wait for a turn of Node's loop.
    return { status, body: ReadableStream.from([Buffer.from(JSON.stringify(body))]) };
  }

  notePublished(post, { address: to, topic }) {
    const { approval, signal } = readContent(post.content);
    const { payload } = approval?.statement ?? {};
    const [author, reader] = [post.author, to].map((address) => this.labelOf(address));
    const key = payload && (payload.key ?? this.shop.requestWithId(payload.request)?.key);
    this.trace?.(
      `${author} posts to ${reader}: ${payload ? `${payload.kind} ${key}` : (signal?.kind ?? nameOf(post))}`,
    );
    const published = { at: this.time.now, tick: this.time.tick() };
    if (payload?.kind === "request") this.#noteAsked(key, this.deviceAt(to));
    if (payload?.kind === "decision")
      this.decisions.push({ ...published, key, verdict: payload.verdict, device: this.deviceAt(post.author) });
    if (payload === undefined && signal === undefined)
      this.messages.set(topic, [...(this.messages.get(topic) ?? []), nameOf(post)]);
  }

  #noteAsked(key, device) {
    device.askedKeys.add(key);
    const asked = this.devicesOf(device.user).filter(({ askedKeys }) => askedKeys.has(key));
    if (asked.length >= this.limits.devicesPerRequest) this.noteLimit("devicesPerRequest");
  }

  noteLog(process, { label }, level, message, fields) {
    if (process.phase === "crashed") return;
    const line = () => `${label} ${level}: ${message} ${JSON.stringify(fields)}`;
    this.trace?.(line());
    // A device that is not active may lose all its replies.
    if (message === "message left out" && this.registry.stateOf(fields.conversation) === "active")
      this.noteLimit("messagesPerDevice");
    if (level === "warn" || level === "error")
      this.reports.push({
        slot: this.shop.processes.indexOf(process),
        message,
        fields,
        line: line(),
        at: this.time.now,
      });
  }
}
