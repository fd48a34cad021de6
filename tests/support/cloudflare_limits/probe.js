// @ts-nocheck
// Runs in a Worker's isolate, and counts what `../cloudflare_limits.mjs` describes. Start at `watchedObject`.

import { WorkerEntrypoint } from "cloudflare:workers";
import { AsyncLocalStorage } from "node:async_hooks";
import { Buffer } from "node:buffer";

/** Carries the caller's depth, as a header of a request or as the key in one more argument of an RPC call. */
const DEPTH = "limits-depth";
const REPORT_MS = 100;
const BEAT_MS = 10;
/** While nothing runs. At the full rate, an idle Worker would take a twentieth of a core. */
const IDLE_BEAT_MS = 50;
const MIB = 1 << 20;
/** Memory may grow by this much before garbage is collected, to see what is really used. */
const SLACK_BYTES = 8 * MIB;

const now = performance.now.bind(performance);
/** Its store is `{ event }`. An object has one store for its whole life, with its newest event. */
const invocation = new AsyncLocalStorage();
const current = () => invocation.getStore()?.event;

const emptyReport = () => ({ peaks: {}, sums: { totalCpuMs: 0, rowsRead: 0, rowsWritten: 0, events: 0 } });
let report = emptyReport();

function recordPeak(limit, count, event) {
  if (count > (report.peaks[limit]?.[0] ?? 0)) report.peaks[limit] = [Math.round(count), event?.name ?? "the isolate"];
}

/**
 * Finds out which event uses the thread. No hook shows the end of a turn, so an event runs from each of its signs to
 * the next sign or beat.
 */
class CpuTracker {
  #event;
  #isRunning = false;
  #since = 0;
  /** How long each event has run, in milliseconds on the clock: since the last report, and before it. */
  #open = new Map();
  #closed = new Map();
  #threadMs;
  #spareMs = 0;
  #beatMs = BEAT_MS;

  /** The pause before the next beat. */
  get beatMs() {
    return this.#beatMs;
  }

  /** Called with the event that runs, or without one for a beat. Returns whether anything has run. */
  sign(event) {
    const time = now();
    // A late beat shows that something ran which gave no sign.
    const hasRun = this.#event !== undefined && (this.#isRunning || time - this.#since > this.#beatMs + BEAT_MS);
    if (hasRun) this.#open.set(this.#event, (this.#open.get(this.#event) ?? 0) + time - this.#since);
    [this.#event, this.#isRunning, this.#since] = [event ?? this.#event, event !== undefined, time];
    if (event === undefined) this.#beatMs = hasRun ? BEAT_MS : IDLE_BEAT_MS;
    return hasRun;
  }

  /** Leaves out the time since the last sign, which was the probe's own. */
  skip() {
    this.#since = now();
  }

  close() {
    [this.#closed, this.#open] = [this.#open, new Map()];
  }

  /**
   * Divides the thread's new CPU time among the events before the last report. `threadMs` may be read late, so a rest
   * waits for one report.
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

  /** Reading the size walks the heap. So it gets a tenth of the time at most. */
  sample() {
    if (now() >= this.#nextAt) this.measure();
  }

  measure(mustCollect = false) {
    const start = now();
    if (mustCollect || MemorySampler.#bytes() > this.#usedBytes + SLACK_BYTES) {
      // The second collection frees the buffers of what the first one found.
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
 * Stands for all events that the probe has lost track of. Its calls are too deep, so that no chain is cut short
 * unnoticed.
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
 * Replaces the method `name`, in the prototype that has it, with `around(original, ...arguments)`. Does nothing the
 * second time.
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

// Both WebAssembly modules read the clock in nearly every step.
wrap(Date, "now", (read) => (current() && cpu.sign(current()), read()));
wrap(globalThis, "fetch", (fetch, ...args) => (countSubrequest(), fetch(...args)));
// The runtime would call a listener outside the invocation that added it.
WebSocket.prototype.addEventListener = function (type, listener, options) {
  EventTarget.prototype.addEventListener.call(this, type, AsyncLocalStorage.bind(listener), options);
};

/** The runtime's classes are not global, so they are found through the first bindings. */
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
  // A file is written in one turn, which no beat would see.
  if (bytes >= MIB) memory.measure();
  const cursor = exec(statement, ...values);
  // By then the caller has read the rows.
  Promise.resolve().then(() => {
    report.sums.rowsRead += cursor.rowsRead;
    report.sums.rowsWritten += cursor.rowsWritten;
  });
  return cursor;
}

/**
 * Returns a class whose every call from the runtime begins an event. The object's calls of its own methods do not pass
 * the proxy.
 */
export function watchedObject(className, Base) {
  return class extends Base {
    constructor(ctx, env) {
      watchBindings(env, ctx);
      // Vite adds an object without storage.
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

/** Makes each request to the default export or to a named entrypoint an event. */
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

/** Answers at the first beat after `REPORT_MS`, with the counts since its last answer. */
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
