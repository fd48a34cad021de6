// @ts-nocheck
// The entire state of one simulated year: the shop, its users' devices, the deployment, and the records that the
// checkers read.

import { QUIET_MS, SOON_MS } from "./checkers.mjs";
import { Device } from "./device.mjs";
import { SimulatedBucket } from "./files.mjs";
import { seedCrypto } from "./identity.mjs";
import { SMALL_LIMITS } from "./limits.mjs";
import { ObjectShop } from "./object_shop.mjs";
import { Operator } from "./operator.mjs";
import { postName } from "./page.mjs";
import { Registry } from "./registry.mjs";
import { Scheduler } from "./scheduler.mjs";
import { Shop } from "./shop.mjs";
import { isJustifiedRejection } from "./talk_checkers.mjs";

/** The simulated users. The last one, Mal, floods the others with posts. */
export const USERS = ["user:ann", "user:ben", "user:cem", "user:mal"];

let current;
process.on("unhandledRejection", (error) => current.fail(error));

export class World {
  limits = SMALL_LIMITS;
  /** The names of the limits that have been reached during this year. */
  limitsMet = new Set();
  /** The time at which the last event finished, or `Infinity` while an event is running. */
  lastEventAt = 0;
  /** Every agent's simulated engine, keyed by address. */
  engines = new Map();
  devices = [];
  files = new SimulatedBucket();
  /** The public API calls that are still pending. */
  calls = new Set();
  /** The logged warnings and errors that have not been checked yet. */
  reports = [];
  /** The pages that may still be open. Closed pages are removed lazily. */
  pages = new Set();
  /**
   * The posts for which `view.send()` has resolved. Each entry has the post's `name` and `postId`, its author's `side`
   * of the conversation, and the time when the call resolved (`at`).
   */
  posts = [];
  /**
   * The state of the author's view when each post was sent, keyed by post name. `rows` holds the view's rows, and
   * `hasSeenChange` is whether any of them had been replaced.
   */
  shownRows = new Map();
  /** Observations that pages have recorded and the checkers have not consumed yet. */
  readings = [];
  vanishedRows = [];
  glimpses = [];
  retirements = [];
  unfairRejections = [];
  /** The names of the published messages, keyed by topic. */
  messages = new Map();
  #readMarks = new Map();
  #faults = [];
  #failure;

  /** If given, `trace` is called with one line for each event and each log message. */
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
   * Advances virtual time by `ms`, running the checkers at up to four points: once the last event should have taken
   * effect, before users close their views, once everything is idle, and at the end.
   */
  async pass(ms) {
    const start = this.time.now;
    for (const afterMs of [SOON_MS + 1, 5 * SOON_MS, QUIET_MS].filter((early) => 2 * early < ms).concat(ms)) {
      await this.time.advance(start + afterMs - this.time.now);
      // Yield to the event loop, because Node reports unhandled rejections only between its iterations.
      await new Promise(setImmediate);
      if (this.#failure !== undefined) throw this.#failure;
      for (const { name, check } of this.checkers)
        for (const problem of check()) throw new Error(`${name}: ${problem}`);
    }
  }

  /** Fails the simulation with `error`. Use this from code whose exceptions would not reach the test. */
  fail(error) {
    this.#failure ??= error;
  }

  /**
   * Tracks a public API call until it settles, and resolves with `{ value }` or `{ error }`. The call is allowed
   * `extraMs` more than the usual deadline.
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
   * Records a fault that starts now and lasts `ms`. Its effects may persist for another `recoveryMs`. If `user` is
   * omitted, the fault affects the shop.
   */
  noteFault(kind, { user, ms, recoveryMs = 0 }) {
    this.#faults.push({ kind, user, until: this.time.now + ms + recoveryMs });
  }

  noteRejection(rejection) {
    if (!isJustifiedRejection(this, rejection)) this.unfairRejections.push(rejection);
  }

  /**
   * Returns a member's read state for the posts in a conversation, keyed by hash: `reading` once `markRead` has been
   * called, and `read` once it has resolved.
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

  /**
   * Returns the time by which the shop and `users` have recovered from all faults of the given kinds. The time may be
   * in the future.
   */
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

  /** Returns the current `Owner` of an endpoint's store, which makes its Registry lookups and reads for its views. */
  ownerOf({ address }) {
    return this.engines.get(address).owner;
  }

  /** Formats an address for display, replacing agent names with their labels. */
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
