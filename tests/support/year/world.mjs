// @ts-nocheck
// Everything in one simulated year: the shop, its users' devices, the deployment, and the record that the checkers
// read.

import { QUIET_MS, SOON_MS } from "./checkers.mjs";
import { Device } from "./device.mjs";
import { seedCrypto } from "./identity.mjs";
import { SMALL_LIMITS } from "./limits.mjs";
import { ObjectShop } from "./object_shop.mjs";
import { Operator } from "./operator.mjs";
import { postName } from "./page.mjs";
import { Registry } from "./registry.mjs";
import { Scheduler } from "./scheduler.mjs";
import { Shop } from "./shop.mjs";
import { isJustifiedRejection } from "./talk_checkers.mjs";

/** The last one floods. */
export const USERS = ["user:ann", "user:ben", "user:cem", "user:mal"];

let current;
process.on("unhandledRejection", (error) => current.fail(error));

export class World {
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
  /** The warnings and errors that no checker has seen yet. */
  reports = [];
  /** Each `Page` that may still be open. */
  pages = new Set();
  /**
   * The posts whose `send` in a view has resolved, with their `name`, their author's `side`, their `hash` and the time
   * `at`.
   */
  posts = [];
  /**
   * By the name of a post: the `rows` that its author's view had when it was sent, and whether it `hasSeenChange` in
   * one.
   */
  shownRows = new Map();
  /** What pages have recorded, and no checker has seen yet. */
  readings = [];
  vanishedRows = [];
  glimpses = [];
  signOuts = [];
  unfairRejections = [];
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

  /**
   * Lets time pass. The checkers look when the last event should have had its effect, before users leave their views,
   * when all is quiet, and at the end.
   */
  async pass(ms) {
    const start = this.time.now;
    for (const afterMs of [SOON_MS + 1, 5 * SOON_MS, QUIET_MS].filter((early) => 2 * early < ms).concat(ms)) {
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
   * The call may take `extraMs` longer than others.
   */
  async follow(process, name, promise, extraMs = 0) {
    const call = { process, name, dueFrom: this.time.now + extraMs };
    this.calls.add(call);
    const result = await promise.then(
      (value) => ({ value }),
      (error) => ({ error }),
    );
    this.calls.delete(call);
    this.trace?.(`${name} settles: ${result.error ?? "ok"}`);
    if (result.error && result.error.code === undefined) this.fail(result.error);
    return result;
  }

  /**
   * Records a fault that begins now. Its effects may last `recoveryMs` longer than the fault. Without `user`, it is the
   * shop's.
   */
  noteFault(kind, { user, ms, recoveryMs = 0 }) {
    this.#faults.push({ kind, user, until: this.time.now + ms + recoveryMs });
  }

  noteRejection(rejection) {
    if (!isJustifiedRejection(this, rejection)) this.unfairRejections.push(rejection);
  }

  /**
   * What a member has marked in a conversation, by hash: `reading` from the call of `markRead`, and `read` when that
   * has resolved.
   */
  readMarksOf(side) {
    if (!this.#readMarks.has(side)) this.#readMarks.set(side, new Map());
    return this.#readMarks.get(side);
  }

  noteLimit(name) {
    this.limitsMet.add(name);
  }

  noteVerdict({ engine, address, verdict, phase }) {
    this.trace?.(`${engine.identity.label} and ${this.labelOf(address)}: ${phase}, ${verdict}`);
  }

  /** When the faults of these kinds have lost their effect on the shop and on these users. It may be in the future. */
  recoveredAt(kinds, users = USERS) {
    const faults = this.#faults.filter(({ kind, user }) => kinds.includes(kind) && (!user || users.includes(user)));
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
    for (const device of this.devicesOf(user)) {
      if (isSuspended) device.noteBarred();
      else device.engine.reconnect();
    }
  }

  notePublished(post, { address, topic }) {
    this.trace?.(`${this.labelOf(post.author)} posts to ${this.labelOf(address)}: ${postName(post)}`);
    this.messages.set(topic, [...(this.messages.get(topic) ?? []), postName(post)]);
  }

  noteLog(process, { label }, level, message, fields) {
    if (process.phase === "crashed") return;
    const line = () => `${label} ${level}: ${message} ${JSON.stringify(fields)}`;
    this.trace?.(line());
    if (level === "warn" || level === "error")
      this.reports.push({ process, message, fields, line: line(), at: this.time.now });
  }
}
