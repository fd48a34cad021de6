// @ts-nocheck
// Runs inside a Worker's isolate, and measures the resources described in `../cloudflare_limits.mjs`. Start reading at
// `watchedObject`.

import { WorkerEntrypoint } from "cloudflare:workers";
import { AsyncLocalStorage } from "node:async_hooks";
import { Buffer } from "node:buffer";

/**
 * The name under which the call depth is passed on: as a request header, or as a key in an extra argument of an RPC
 * call.
 */
const DEPTH = "limits-depth";
const REPORT_MS = 100;
const BEAT_MS = 10;
/** The heartbeat interval while nothing is running. At the full rate, an idle Worker would use 5% of a core. */
const IDLE_BEAT_MS = 50;
const MIB = 1 << 20;
/** How much memory may grow before the probe forces a garbage collection to measure the live size. */
const SLACK_BYTES = 8 * MIB;

const now = performance.now.bind(performance);
/**
 * The async context of the current invocation, with the value `{ event }`. A Durable Object keeps one such value for
 * its whole lifetime, and updates it to its most recent event.
 */
const invocation = new AsyncLocalStorage();
const current = () => invocation.getStore()?.event;

const emptyReport = () => ({ peaks: {}, sums: { totalCpuMs: 0, rowsRead: 0, rowsWritten: 0, events: 0 } });
let report = emptyReport();

function recordPeak(limit, count, event) {
  if (count > (report.peaks[limit]?.[0] ?? 0)) report.peaks[limit] = [Math.round(count), event?.name ?? "the isolate"];
}

/**
 * Tracks which event is using the thread. The runtime has no hook for the end of an event loop turn, so an event is
 * assumed to run from each of its calls to `sign` until the next such call or heartbeat.
 */
class CpuTracker {
  #event;
  #isRunning = false;
  #since = 0;
  /**
   * How long each event has run, in wall-clock milliseconds. `#open` covers the period since the last report, and
   * `#closed` covers the previous period.
   */
  #open = new Map();
  #closed = new Map();
  #threadMs;
  #spareMs = 0;
  #beatMs = BEAT_MS;

  /** The delay before the next heartbeat, in milliseconds. */
  get beatMs() {
    return this.#beatMs;
  }

  /**
   * Records that `event` is running, or records a heartbeat if `event` is omitted. Returns whether anything has run
   * since the previous call.
   */
  sign(event) {
    const time = now();
    // A late heartbeat means that something ran without calling `sign`.
    const hasRun = this.#event !== undefined && (this.#isRunning || time - this.#since > this.#beatMs + BEAT_MS);
    if (hasRun) this.#open.set(this.#event, (this.#open.get(this.#event) ?? 0) + time - this.#since);
    [this.#event, this.#isRunning, this.#since] = [event ?? this.#event, event !== undefined, time];
    if (event === undefined) this.#beatMs = hasRun ? BEAT_MS : IDLE_BEAT_MS;
    return hasRun;
  }

  /** Discards the time since the last call to `sign`, because the probe itself used it. */
  skip() {
    this.#since = now();
  }

  close() {
    [this.#closed, this.#open] = [this.#open, new Map()];
  }

  /**
   * Divides the thread's new CPU time among the events that ran before the last report. `threadMs` may have been read
   * late, so any remainder is carried over to the next report.
   */
  divide(threadMs) {
    const newMs = Math.max(0, threadMs - (this.#threadMs ?? threadMs));
    const clockMs = [...this.#closed.values()].reduce((sum, ms) => sum + ms, 0);
    const usedMs = Math.min(clockMs, newMs + this.#spareMs);
    for (const [event, ms] of this.#closed) recordPeak("cpuMs", (event.cpuMs += (usedMs * ms) / (clockMs || 1)), event);
    report.sums.totalCpuMs += Math.round(usedMs);
    [this.#threadMs, this.#spareMs] = [threadMs, Math.min(newMs, newMs + this.#spareMs - usedMs)];
  }
}

const cpu = new CpuTracker();

class MemorySampler {
  #usedBytes = 0;
  #nextAt = 0;

  /**
   * Measures memory if a sample is due. Reading the size walks the heap, so sampling is limited to a tenth of the time.
   */
  sample() {
    if (now() >= this.#nextAt) this.measure();
  }

  measure(mustCollect = false) {
    const start = now();
    if (mustCollect || MemorySampler.#bytes() > this.#usedBytes + SLACK_BYTES) {
      // The second collection frees the buffers of the objects that the first one collected.
      gc();
      gc();
      recordPeak("memoryBytes", (this.#usedBytes = MemorySampler.#bytes()));
    }
    this.#nextAt = now() + Math.max(REPORT_MS, 10 * (now() - start));
    cpu.skip();
  }

  static #bytes() {
    const parts = Object.entries(getV8Statistics()).filter(([name]) => /_live_bytes$|external_allocated/.test(name));
    return parts.reduce((sum, [, bytes]) => sum + bytes, 0);
  }
}

const memory = new MemorySampler();

function startEvent(name, depth) {
  const event = { name, depth, subrequests: 0, cpuMs: 0 };
  report.sums.events += 1;
  recordPeak("depth", depth, event);
  cpu.sign(event);
  return event;
}

/**
 * A placeholder for any event that the probe has lost track of. Its depth is over the limit, so losing track of a call
 * chain fails the test instead of going unnoticed.
 */
const UNKNOWN = { name: "an unknown event", depth: 1_000, subrequests: 0, cpuMs: 0 };

/** Counts a subrequest, and returns the depth of the invocation that it causes. */
function countSubrequest() {
  const event = current() ?? UNKNOWN;
  cpu.sign(event);
  recordPeak("subrequests", (event.subrequests += 1), event);
  return event.depth + 1;
}

const requestDepth = (request) => Number(request.headers.get(DEPTH) ?? 1);

const wrapped = new WeakSet();

/**
 * Replaces the method `name` with `around(original, ...arguments)`, on the prototype that defines it. Does nothing if
 * the method is already wrapped.
 */
function wrap(instance, name, around) {
  let owner = instance;
  while (owner && !Object.hasOwn(owner, name)) owner = Object.getPrototypeOf(owner);
  const original = owner?.[name];
  if (typeof original !== "function" || wrapped.has(original)) return;
  owner[name] = function (...args) {
    return around(original.bind(this), ...args);
  };
  wrapped.add(owner[name]);
}

// Both WebAssembly modules read the clock in nearly every step, so `Date.now` shows which event is running.
wrap(Date, "now", (read) => (current() && cpu.sign(current()), read()));
wrap(globalThis, "fetch", (fetch, ...args) => (countSubrequest(), fetch(...args)));
// Bind each listener to the current async context, because the runtime would otherwise call it outside the invocation
// that added it.
WebSocket.prototype.addEventListener = function (type, listener, options) {
  EventTarget.prototype.addEventListener.call(this, type, AsyncLocalStorage.bind(listener), options);
};

/**
 * Instruments calls through bindings. The runtime's classes are not global, so their prototypes are found through the
 * first bindings that the probe sees.
 */
function watchBindings(env, ctx) {
  wrap(Object.getPrototypeOf(ctx.exports.LimitsProbe), "fetch", (fetch, ...args) => {
    const request = new Request(...args);
    request.headers.set(DEPTH, countSubrequest());
    return fetch(request);
  });
  const namespace = Object.values(env).find((value) => value?.[Symbol.toStringTag] === "DurableObjectNamespace");
  for (const name of ["get", "getByName"]) wrap(namespace, name, (get, ...args) => watchedStub(get(...args)));
}

function watchedStub(stub) {
  return new Proxy(stub, {
    get(_, key) {
      if (key === "fetch") return (...args) => stub.fetch(...args);
      if (typeof key === "symbol" || ["id", "name", "then", "constructor"].includes(key)) return stub[key];
      return (...args) => stub[key](...args, { [DEPTH]: countSubrequest() });
    },
  });
}

const byteSize = (value) => (typeof value === "string" ? Buffer.byteLength(value) : (value?.byteLength ?? 8));

function countStatement(exec, statement, ...values) {
  const sizes = values.map(byteSize);
  const hasSeveralRows = /\?\d*\s*\)\s*,\s*\(/.test(statement);
  const bytes = hasSeveralRows ? Math.max(...sizes) : sizes.reduce((sum, size) => sum + size, 0);
  if (current()) cpu.sign(current());
  if (/^\s*(INSERT|REPLACE|UPDATE)/i.test(statement)) recordPeak("rowBytes", bytes, current());
  // Measure now, because a file is written within one event loop turn, so heartbeat sampling would miss the peak.
  if (bytes >= MIB) memory.measure();
  const cursor = exec(statement, ...values);
  // Read the cursor's counters in a microtask, by which time the caller has consumed the rows.
  Promise.resolve().then(() => {
    report.sums.rowsRead += cursor.rowsRead;
    report.sums.rowsWritten += cursor.rowsWritten;
  });
  return cursor;
}

/**
 * Returns a subclass of the Durable Object class `Base` in which every call from the runtime starts an event. Calls
 * that the object makes to its own methods bypass the proxy.
 */
export function watchedObject(className, Base) {
  return class extends Base {
    constructor(ctx, env) {
      watchBindings(env, ctx);
      // `storage` can be missing, because Vite adds a Durable Object that has none.
      wrap(ctx.storage?.sql, "exec", countStatement);
      const name = `${className} ${ctx.id.name ?? ""}`.trim();
      const store = { event: startEvent(`the constructor of ${name}`, 1) };
      const object = invocation.run(store, () => super(ctx, env));
      let socketDepth = 1;
      const depthIn = (method, args) => {
        if (method === "fetch") return (socketDepth = requestDepth(args[0]));
        if (method.startsWith("webSocket")) return socketDepth;
        return args.at(-1)?.[DEPTH] === undefined ? 1 : args.pop()[DEPTH];
      };
      return new Proxy(object, {
        get(_, key) {
          const value = object[key];
          if (typeof value !== "function" || typeof key === "symbol" || key === "constructor") return value;
          return (...args) => {
            store.event = startEvent(`${key} of ${name}`, depthIn(key, args));
            return invocation.run(store, () => Reflect.apply(value, object, args));
          };
        },
      });
    }
  };
}

/** Wraps the default export and each named entrypoint so that every request starts an event. */
export function watchEntrypoints(exports) {
  for (const [name, value] of Object.entries(exports)) {
    const isClass = value?.prototype instanceof WorkerEntrypoint;
    if (!isClass && name !== "default") continue;
    const handlers = isClass ? value.prototype : value;
    const { fetch } = handlers;
    if (fetch === undefined) continue;
    handlers.fetch = function (request, env = this.env, ctx = this.ctx) {
      watchBindings(env, ctx);
      const event = startEvent(`${request.method} ${new URL(request.url).pathname}`, requestDepth(request));
      return invocation.run({ event }, () => fetch.call(this, request, env, ctx));
    };
  }
}

/**
 * The entrypoint that serves reports. It responds at the first heartbeat after `REPORT_MS`, with the counts since its
 * previous response.
 */
export class LimitsProbe extends WorkerEntrypoint {
  async fetch(request) {
    const { searchParams } = new URL(request.url);
    cpu.divide(Number(searchParams.get("cpuMs")));
    let hasRun = false;
    for (const end = now() + REPORT_MS; now() < end; ) {
      await scheduler.wait(cpu.beatMs);
      if ((hasRun = cpu.sign() || hasRun)) memory.sample();
    }
    if (searchParams.has("collect")) memory.measure(true);
    cpu.close();
    const counted = report;
    report = emptyReport();
    return Response.json(counted);
  }
}
