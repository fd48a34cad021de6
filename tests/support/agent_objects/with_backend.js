// @ts-nocheck
// Extends the Worker in `worker.js` with the backend, and with methods that stress each of Cloudflare's limits.

import { contentText, readFiles } from "@conclave/client";
import { ConclaveShard as Shard, routeConclave } from "conclave/worker";
import router, { Agent as Plain } from "./worker.js";

export { ConclaveEntrypoint, ConclaveRegistry, ConclaveSequencer } from "conclave/worker";

/**
 * The planned and completed aborts. Like the CPU limit, `ctx.abort` ends an invocation without running `catch` or
 * `finally` blocks.
 */
const aborts = { planned: undefined, done: [] };

function abortIfPlanned(who, ctx) {
  if (aborts.planned !== who || !new Error().stack.includes("wasm://")) return;
  aborts.planned = undefined;
  aborts.done.push(who);
  try {
    ctx.abort("cut short");
  } finally {
    aborts.done.push("an ordinary exception");
  }
}

export class ConclaveShard extends Shard {
  constructor(ctx, env) {
    super(ctx, env);
    const { sql } = ctx.storage;
    const exec = sql.exec.bind(sql);
    sql.exec = (...args) => (abortIfPlanned(ctx.id.name, ctx), exec(...args));
  }
}

/**
 * The object that is currently opening its agent. Any call from that agent's wasm module to a `__wbg_new` import can
 * trigger a planned abort.
 */
let opening;
const { instantiate } = WebAssembly;
WebAssembly.instantiate = (module, imports) => {
  const { name, ctx } = opening;
  for (const functions of Object.values(imports).filter(Object.isExtensible)) {
    for (const [key, call] of Object.entries(functions).filter(([key]) => key.startsWith("__wbg_new")))
      functions[key] = (...args) => (abortIfPlanned(name, ctx), call(...args));
  }
  return instantiate(module, imports);
};

export class Agent extends Plain {
  #held = [];

  options(name) {
    opening = { name, ctx: this.ctx };
    return { name };
  }

  /** Replies to a number greater than 1 with that number minus one. */
  onMessage(message) {
    const number = Number(contentText(message.content));
    const reply = super.onMessage(message);
    if (Number.isNaN(number)) return reply;
    return number > 1 ? String(number - 1) : undefined;
  }

  /** Attaches files of the given sizes concurrently, downloads them again, and returns the downloaded sizes. */
  transfer(sizes) {
    return this.withEndpoint((endpoint) => {
      const one = async (blob) => (await endpoint.download(readFiles([await endpoint.attach(blob)])[0])).size;
      return Promise.all(sizes.map((size) => one(new Blob([new Uint8Array(size)]))));
    });
  }

  download(file) {
    return this.withEndpoint((endpoint) => endpoint.download(file));
  }

  async compute(steps) {
    await scheduler.wait(1);
    let state = 1;
    for (let step = 0; step < steps; step += 1) state = (Math.imul(state, 69_069) + 1) % 1_000_003;
    return state;
  }

  wait(ms) {
    return scheduler.wait(ms);
  }

  allocate(bytes, isKept) {
    for (let left = bytes; left > 0; left -= 1e6) this.#held[isKept ? this.#held.length : 0] = new Uint8Array(1e6);
  }

  /** Allocates `bytes` on the JavaScript heap for a single event loop turn, so that memory sampling misses the peak. */
  spike(bytes) {
    return Array.from({ length: bytes / 1e6 }, () => new Array(1e6 / 8).fill(0.5)).length;
  }

  /** Makes a chain of `count` further nested Durable Object calls. */
  async descend(count) {
    if (count > 0) await this.env.AGENT.getByName(`level ${count}`).descend(count - 1);
  }

  async callOthers(count) {
    for (let call = 0; call < count; call += 1) await this.env.AGENT.getByName("other").descend(0);
  }

  writeRow(...sizes) {
    const { sql } = this.ctx.storage;
    sql.exec("CREATE TABLE IF NOT EXISTS wide (a, b)");
    sql.exec("INSERT INTO wide VALUES (?, ?)", ...sizes.map((size) => new ArrayBuffer(size)));
  }
}

export default {
  async fetch(request, env, ctx) {
    const { pathname, search } = new URL(request.url);
    if (pathname !== "/cut") return (await routeConclave(request, env, ctx)) ?? router.fetch(request, env);
    if (search) aborts.planned = search.slice(1);
    return Response.json(aborts.done);
  },
};
