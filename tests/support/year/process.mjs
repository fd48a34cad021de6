// @ts-nocheck
// Simulates one process or tab of an agent. It runs a real `Endpoint`, and acts as that endpoint's `EndpointClient`.

import { Endpoint } from "../../../web-client/ts/endpoint/endpoint.ts";
import { internalsOf } from "../../../web-client/ts/endpoint/internals.ts";
import { Clock } from "../../../web-client/ts/time/clock.ts";
import { START_EVENT } from "../../../web-client/ts/owner/live_state_cache.ts";
import { ConclaveError } from "../../../web-client/ts/rules/errors.ts";
import { Log } from "../../../web-client/ts/rules/log/log.ts";
import { abortable } from "../../../web-client/ts/rules/util/abort.ts";
import { isServiceOperation, toWireArguments } from "../../../web-client/ts/services/operations.ts";
import { EndpointEndReason } from "../../../web-client/ts/tabs/call_errors.ts";
import { RpcClient } from "../../../web-client/ts/tabs/rpc_client.ts";
import { StoreOwnerLink } from "../../../web-client/ts/tabs/store_owner_link.ts";
import { OPERATIONS } from "./engine.mjs";

/** The operations that write to disk, and therefore take simulated time. */
const WRITES = new Set(["writeValue", "send", "sendOnce", "sendFromOutbox", "acknowledge", "choose", "forget"]);
/** The operations that touch neither the store nor the network, so their order does not matter. */
const PURE = new Set(["arrivals", "waitingFor", "checkSendsAllowed", "holdSends", "drain", "noteActivity"]);

/** How long a response takes to reach a process that is dropping events. */
const DEAF_RESPONSE_MS = 100;

export class Process {
  /** `running`, `closed` or `crashed`. */
  phase = "running";
  /** The number of writes left until the process crashes. It crashes before receiving the result of the last write. */
  writesLeft = Infinity;
  /** The cancel functions of the process's pending timers. */
  timers = new Set();
  /** Whether the process is currently dropping events. */
  isDeaf = false;
  link = new StoreOwnerLink();
  #engine;
  #watchers = new Set();
  #session;
  #pending = new Set();
  #ended = Promise.withResolvers();
  /**
   * The time at which the last queued call will run. The tab that owns the store processes each tab's calls in order.
   */
  #busyUntil = 0;

  constructor(engine, { asksAboutNewDevices = false, isObject = false, place = "program", login } = {}) {
    const { world, identity } = engine;
    [this.#engine, this.time] = [engine, world.time];
    this.closed = this.#ended.promise;
    this.log = new Log({});
    // Replace the real `write` method, because its rate limit would hide a flood of log messages.
    this.log.write = (level, message, fields = {}) => world.noteLog(this, identity, level, message, fields);
    const now = () => world.time.now;
    this.clock = new Clock({ now, monotonic: now, startTimer: (run, ms) => this.#startTimer(run, ms) });
    Object.assign(this, { isObject, asksAboutNewDevices, place });
    engine.attach(this);

    const { agentName: name, user } = identity;
    const settings = { name, user, store: "store", policy: { admitsAll: engine.admitsAll }, asksAboutNewDevices };
    this.endpoint = new Endpoint(engine.disk.host(isObject), settings, this, world.files.connection(), login);
    Object.assign(this.endpoint, { now, checkedNow: async () => now() });
    Object.assign(internalsOf(this.endpoint), { clock: this.clock, limits: world.limits });
    this.simulateRegistry(internalsOf(this.endpoint).userRegistry);
  }

  /** Makes a `UserRegistry` query the simulated Registry from this process. */
  simulateRegistry(userRegistry) {
    const engine = this.#engine;
    const { world, identity } = engine;
    const ask = (answer, signal) => this.#respond(() => engine.askRegistry(answer, { hasProof: false }), 0, signal);
    return Object.assign(userRegistry, {
      lookUp: (by, signal) => ask(() => world.registry.lookUp(by, identity.user), signal),
      isSuspended: (agent, signal) => ask(() => world.registry.suspended.has(agent), signal),
      retire: (agent, signal) => ask(() => world.retire(agent), signal),
    });
  }

  /** Sends this process's service calls and the watches of its views to a new store owner. */
  connect(owner) {
    this.#session?.close();
    this.#session = owner.server.accept(this.channelFromOwner((message) => rpc.receive(message), owner));
    const rpc = new RpcClient("epoch", this.channelToOwner(this.#session.receive));
    this.link.connect(rpc, "attached");
  }

  /** Returns the function with which the store owner sends a message to this process. */
  channelFromOwner(deliver) {
    return (message) => {
      if (!this.isDeaf) deliver(message);
      // A view repeats its request until the answer arrives, which must take time or the deafness would never end.
      else if (message.kind !== "events") this.time.after(DEAF_RESPONSE_MS, () => deliver(message));
    };
  }

  /** Returns the function with which this process sends a message to the store owner. */
  channelToOwner(deliver) {
    return deliver;
  }

  get isRunning() {
    return this.phase === "running";
  }

  call(operation, args, signal) {
    if (isServiceOperation(operation))
      return this.link.call(operation, toWireArguments(operation, args, this.asksAboutNewDevices), signal);
    const run = OPERATIONS[operation];
    if (run === undefined) this.#engine.world.fail(new Error(`the simulated engine lacks the operation ${operation}`));
    if (PURE.has(operation)) return Promise.resolve(run(this.#engine, ...args));
    this.#engine.calls += 1;
    const { now } = this.time;
    const isWrite = WRITES.has(operation);
    this.#busyUntil = Math.max(this.#busyUntil, now) + (isWrite ? 1 + this.time.draw(8) : 0);
    const work = () => {
      const result = run(this.#engine, ...args);
      if (isWrite) this.noteWrite();
      return result;
    };
    return this.#respond(work, this.#busyUntil - now, signal);
  }

  noteWrite() {
    if ((this.writesLeft -= 1) === 0 && this.isRunning) this.crash();
  }

  /**
   * Runs `work` after `delayMs`, and resolves with its result. If the process crashes before the work completes, the
   * promise never settles.
   */
  #respond(work, delayMs, signal) {
    if (this.phase === "closed") return Promise.reject(closedError());
    const call = Promise.withResolvers();
    this.#pending.add(call);
    const settle = (how) => (result) => this.isRunning && this.#pending.delete(call) && how(result);
    this.time.after(delayMs, () => this.isRunning && Promise.try(work).then(settle(call.resolve), settle(call.reject)));
    return signal ? abortable(call.promise, signal) : call.promise;
  }

  #startTimer(run, delayMs) {
    const cancel = this.time.after(delayMs, () => this.timers.delete(cancel) && this.phase !== "crashed" && run());
    this.timers.add(cancel);
    return () => void (this.timers.delete(cancel) && cancel());
  }

  watch(watcher) {
    watcher(this.#firstEvents());
    this.#watchers.add(watcher);
    return () => this.#watchers.delete(watcher);
  }

  watchView(getQuery, onReport) {
    return this.link.watch({
      operation: "watchView",
      getArguments: () => [this.asksAboutNewDevices, getQuery()],
      onReport,
    });
  }

  #firstEvents() {
    return [START_EVENT, { kind: "role", role: "owner" }, ...this.#engine.live.currentEvents()];
  }

  /**
   * Drops all events for `ms`, and then simulates a new tab taking over the store, with no knowledge of the open views.
   */
  missEvents(ms) {
    this.isDeaf = true;
    this.time.after(ms, () => {
      if (!this.isRunning) return;
      this.isDeaf = false;
      this.#engine.changeOwner(this);
      for (const process of this.#engine.processes) process.notify(this.#firstEvents());
    });
  }

  notify(events) {
    if (this.isDeaf) return;
    for (const watcher of this.#watchers) watcher(events);
  }

  subscribe() {
    const cancelled = Promise.withResolvers();
    let from = 0;
    const next = async () => {
      const delivery = await this.call("peek", [from, true]).catch(() => undefined);
      from = Number(delivery?.[3]) + 1;
      return delivery;
    };
    return { next: () => Promise.race([next(), cancelled.promise]), cancel: async () => cancelled.resolve() };
  }

  crash() {
    if (this.isRunning) this.#stop("crashed");
  }

  async close() {
    if (!this.isRunning) return;
    this.#stop("closed");
    for (const { reject } of this.#pending) reject(closedError());
    this.link.end(new EndpointEndReason(undefined));
    this.#ended.resolve(undefined);
  }

  #stop(phase) {
    this.phase = phase;
    this.#session.close();
    this.link.disconnect();
    this.#engine.detach(this);
    this.onStop?.();
  }
}

const closedError = () => new ConclaveError("closed", "the endpoint is closed");
