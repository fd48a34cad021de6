// @ts-nocheck
// Everything in one simulated year: the shop, its users' devices, the deployment, and the record that the checkers read.

import { readContent } from "../../../target/client-package/dist/rules/content/read.js";
import { LIMITS } from "../../../target/client-package/dist/rules/limits.js";
import { QUIET_MS, SOON } from "./checkers.mjs";
import { Device } from "./device.mjs";
import { seedCrypto } from "./identity.mjs";
import { ObjectShop } from "./object_shop.mjs";
import { Operator } from "./operator.mjs";
import { Registry } from "./registry.mjs";
import { Scheduler } from "./scheduler.mjs";
import { Shop } from "./shop.mjs";

/** The last one floods, and is never asked together with others. */
export const USERS = ["user:ann", "user:ben", "user:cem", "user:mal"];

/** Small, so that they meet. All users together cannot use up an addressee's requests. */
export const SMALL_LIMITS = {
  ...LIMITS,
  unfinishedPosts: 16,
  openPerCauser: 5,
  openPerAddressee: 30,
  devicesPerRequest: 12,
  messagesPerDevice: 6,
};

let current;
process.on("unhandledRejection", (error) => current.fail(error));

export class World {
  users = USERS;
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
  #faults = [];
  #failure;

  /** `trace` gets a line for each event, and each line of the log. */
  constructor({ seed, asksAboutNewDevices }, { isObject, limits, checkers, trace, only }) {
    this.limits = limits;
    current = this;
    this.trace = trace && ((line) => trace(`${new Date(this.time.now).toISOString()} ${line}`));
    this.time = new Scheduler(seed);
    seedCrypto(this.time.draw);
    this.registry = new Registry(this.time);
    this.shop = new (isObject ? ObjectShop : Shop)(this, { asksAboutNewDevices });
    this.shop.start(0);
    this.operator = new Operator(this);
    this.checkers = (only ? [only] : Object.keys(checkers)).map((name) => ({ name, check: checkers[name](this) }));
  }

  /** Lets time pass. The checkers look when the last event should have had its effect, when all is quiet, and at the end. */
  async pass(ms) {
    const start = this.time.now;
    for (const afterMs of [SOON + 1, QUIET_MS].filter((early) => 2 * early < ms).concat(ms)) {
      await this.time.advance(start + afterMs - this.time.now);
      // Node reports an unhandled rejection only between two turns of its loop.
      await new Promise(setImmediate);
      if (this.#failure !== undefined) throw this.#failure;
      await this.beforeCheck?.();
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

  notePublished(post, to) {
    const { approval, text, signal } = readContent(post.content);
    const { payload } = approval?.statement ?? {};
    const [author, reader] = [post.author, to].map((address) => this.engines.get(address).identity.label);
    const key = payload && (payload.key ?? this.shop.requestWithId(payload.request)?.key);
    this.trace?.(`${author} posts to ${reader}: ${payload ? `${payload.kind} ${key}` : (signal?.kind ?? text)}`);
    const published = { at: this.time.now, tick: this.time.tick() };
    if (payload?.kind === "decision")
      this.decisions.push({ ...published, key, verdict: payload.verdict, device: this.deviceAt(post.author) });
    if (post.author !== this.shop.address || payload !== undefined) return;
    if (signal === undefined) this.deviceAt(to).texts.push(text);
  }

  noteLog(process, { label }, level, message, fields) {
    if (process.phase === "crashed") return;
    const line = () => `${label} ${level}: ${message} ${JSON.stringify(fields)}`;
    this.trace?.(line());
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
