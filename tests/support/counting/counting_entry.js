// The entry module of a `CountedDeployment`. It wraps the built Worker, counts each Durable Object's activity, and
// serves the counts at `/counts`. Local workerd runs the Worker and all objects in one isolate, so the counts survive
// hibernation and reading them does not wake any object.

// @ts-expect-error: `CountedDeployment` copies this module next to the built Worker.
import * as built from "./built.js";

/** @typedef {(what: string, amount?: number) => unknown} Add Increments one of an object's counters. */
/** @typedef {{ rowsRead: number, rowsWritten: number }} Cursor */
/**
 * @typedef {{
 *   sql: { exec(query: string, ...values: unknown[]): Cursor }, transactionSync(body: () => unknown): unknown
 * }} Storage
 */

/** @type {Record<string, Record<string, number>>} The non-zero counts of each object, keyed by the object's name. */
const counts = {};

/** Matches statements that select envelope bodies, as opposed to just `length(envelope.body)`. */
const LOADS_BODIES = /^SELECT .* envelope\.body\b/s;

/** @param {Storage} storage @param {Add} add */
function countSql(storage, add) {
  const exec = storage.sql.exec.bind(storage.sql);
  storage.sql.exec = (...statement) => {
    const cursor = exec(...statement);
    add("statements");
    if (LOADS_BODIES.test(statement[0])) add("loads");
    // Defer counting to a microtask, by which time the caller has read the cursor's rows.
    queueMicrotask(() => {
      add("rowsRead", cursor.rowsRead);
      add("rowsWritten", cursor.rowsWritten);
    });
    return cursor;
  };
  const transaction = storage.transactionSync.bind(storage);
  storage.transactionSync = (body) => {
    add("transactions");
    return transaction(body);
  };
}

/**
 * The name of each object, by its id. The runtime provides the name only when the object is called by name.
 * @type {Record<string, string>}
 */
const names = {};

/** @param {typeof built.ConclaveShard} Base */
function withCounters(Base) {
  return class extends Base {
    #add;

    /** @param {{ id: { name: string }, storage: Storage }} ctx @param {unknown} env */
    constructor(ctx, env) {
      const name = (names[String(ctx.id)] ??= ctx.id.name);
      const own = (counts[name] ??= {});
      /** @type {Add} */
      const add = (what, amount = 1) => (own[what] = (own[what] ?? 0) + amount);
      countSql(ctx.storage, add);
      super(ctx, env);
      this.#add = add;
    }

    /** @param {string} method @param {unknown} body */
    call(method, body) {
      this.#add("calls");
      return super.call(method, body);
    }

    /** @param {Request} request */
    fetch(request) {
      this.#add("connections");
      return super.fetch(request);
    }

    /** @param {WebSocket} webSocket @param {unknown} message */
    webSocketMessage(webSocket, message) {
      this.#add("messages");
      return super.webSocketMessage(webSocket, message);
    }

    /** @param {WebSocket} webSocket */
    webSocketClose(webSocket) {
      this.#add("closes");
      return super.webSocketClose(webSocket);
    }

    /** @param {unknown} attempt */
    alarm(attempt) {
      this.#add("alarms");
      return super.alarm(attempt);
    }
  };
}

export const ConclaveSequencer = withCounters(built.ConclaveSequencer);
export const ConclaveShard = withCounters(built.ConclaveShard);
export const ConclaveRegistry = withCounters(built.ConclaveRegistry);

export default {
  /** @param {Request} request @param {unknown} env @param {unknown} ctx */
  fetch: (request, env, ctx) =>
    new URL(request.url).pathname === "/counts" ? Response.json(counts) : built.default.fetch(request, env, ctx),
};
