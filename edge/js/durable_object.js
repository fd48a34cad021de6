// @ts-check
// The Durable Object classes. Each object forwards its events to an `ObjectHost` in WebAssembly.
//
// This replaces the `worker` crate's `#[durable_object]`, whose objects keep the writes of a turn that panicked. Our
// objects restart instead, which discards those writes.

import { DurableObject } from "cloudflare:workers";
import { ObjectHost } from "./index.js";
import { InstanceWatch, ensureInstance, instanceGeneration, wasInstanceLostThisTurn } from "./wasm_instance.js";
import { claimJurisdiction, recordJurisdiction, isInJurisdiction } from "./object_placement.js";

/** The storage key of the object's name. The runtime provides the name only when the object is called by name. */
const NAME_KEY = "conclave.name";

/**
 * The number of retries after which a failing alarm is rescheduled. Slightly below the count at which the runtime would
 * drop the alarm.
 */
const ALARM_ATTEMPTS = 4;

/** How long to postpone an alarm that keeps failing. */
const ALARM_POSTPONE_MS = 60_000;

/** Creates the Durable Object class for `role`. `binding` is the name of its namespace in the Worker's bindings. */
export function createDurableObjectClass(/** @type {string} */ role, /** @type {string} */ binding) {
  return class extends DurableObject {
    #name = this.#resolveName();
    #life = this.#startHost();
    #jurisdiction = String(Reflect.get(this.env, "CONCLAVE_JURISDICTION") ?? "");
    #isPlaced = isInJurisdiction(this.ctx.storage, this.#jurisdiction);

    async #ensureJurisdiction() {
      const twin = Reflect.get(this.env, binding).getByName(this.#name);
      await recordJurisdiction(this.ctx.storage, this.#jurisdiction, () => twin.claimJurisdiction(this.#jurisdiction));
      this.#isPlaced = true;
    }

    /**
     * Records `wanted` as the deployment's jurisdiction if this object is unused, and returns the recorded
     * jurisdiction. Called by the object of the same name inside that jurisdiction. See `object_placement.js`.
     */
    claimJurisdiction(/** @type {string} */ wanted) {
      return claimJurisdiction(this.ctx.storage, wanted);
    }

    #resolveName() {
      const { kv } = this.ctx.storage;
      /** @type {string | undefined} */
      const stored = kv.get(NAME_KEY);
      const name = this.ctx.id.name ?? stored ?? role;
      if (name !== stored) kv.put(NAME_KEY, name);
      return name;
    }

    #startHost() {
      ensureInstance();
      const life = { calls: 0, generation: instanceGeneration(), watch: new InstanceWatch() };
      life.watch.lost.then((error) => {
        // If the WebAssembly crash interrupted this object's work, restart the object to fail its callers and discard
        // this event loop turn's writes. If the object was idle and the crash was in another turn, its `ObjectHost` is
        // recreated on its next use instead.
        if (life.calls > 0 || wasInstanceLostThisTurn()) this.#restart(error);
      });
      return Object.assign(life, { host: new ObjectHost(this.#name, this.ctx, this.env) });
    }

    #restart(/** @type {unknown} */ reason) {
      this.ctx.abort(`${this.#name} restarts: ${reason}`);
    }

    /** Runs `use` on this object's `ObjectHost` (its Rust side), and counts it as work in progress until it settles. */
    async #run(/** @type {(host: ObjectHost) => unknown} */ use) {
      if (!this.#isPlaced) await this.#ensureJurisdiction();
      ensureInstance();
      if (this.#life.generation !== instanceGeneration()) {
        if (this.#life.calls > 0) this.#restart("its WebAssembly instance was lost");
        this.#life = this.#startHost();
      }
      const life = this.#life;
      life.calls += 1;
      try {
        return await use(life.host);
      } finally {
        life.calls -= 1;
      }
    }

    /** Handles an RPC by running `method` on the host. The request and the response are encoded as bytes. */
    call(/** @type {string} */ method, /** @type {Uint8Array} */ body) {
      return this.#run((host) => host.call(method, body));
    }

    /** Opens a message stream. No other HTTP requests are served. */
    async fetch(/** @type {Request} */ request) {
      if (request.headers.get("upgrade") === "websocket") return this.#accept();
      return new Response(null, { status: 404 });
    }

    /**
     * Accepts a WebSocket for a message stream. The stream's id is stored as a socket tag, so it survives hibernation
     * and replacement of the host.
     */
    async #accept() {
      const { 0: theirs, 1: ours } = new WebSocketPair();
      const [socket] = crypto.getRandomValues(new BigUint64Array(1));
      ours.binaryType = "arraybuffer";
      this.ctx.acceptWebSocket(ours, [String(socket)]);
      await this.#run((host) => host.onSocketOpen(socket));
      return new Response(null, { status: 101, webSocket: theirs });
    }

    #socketId(/** @type {WebSocket} */ webSocket) {
      return BigInt(this.ctx.getTags(webSocket)[0]);
    }

    async webSocketMessage(/** @type {WebSocket} */ webSocket, /** @type {string | ArrayBuffer | Blob} */ message) {
      if (typeof message === "string") return;
      const bytes = new Uint8Array(message instanceof Blob ? await message.arrayBuffer() : message);
      await this.#run((host) => host.onSocketMessage(this.#socketId(webSocket), bytes));
    }

    async webSocketClose(/** @type {WebSocket} */ webSocket) {
      await this.#run((host) => host.onSocketClose(this.#socketId(webSocket)));
    }

    webSocketError(/** @type {WebSocket} */ webSocket) {
      return this.webSocketClose(webSocket);
    }

    async alarm(/** @type {AlarmInvocationInfo | undefined} */ attempt) {
      if (attempt && attempt.retryCount >= ALARM_ATTEMPTS) {
        await this.ctx.storage.setAlarm(Date.now() + ALARM_POSTPONE_MS);
        await this.ctx.storage.sync();
      }
      await this.#run((host) => host.alarm());
    }
  };
}
