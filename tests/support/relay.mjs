// Simulates a slow network link in front of a deployment. It delays all traffic, adds handshake latency to new
// connections, and records the calls that pass through it.

import net from "node:net";
import { listen } from "./listen.mjs";
import { until } from "./until.mjs";

/** How long the link must be without traffic to count as idle. */
const IDLE_MS = 200;

export class Relay {
  /** The simulated round-trip time. */
  tripMs = 0;
  /** The number of round trips before a new connection can send its first byte. TCP with TLS 1.3 takes two. */
  connectionTrips = 2;
  /**
   * @type {(() => Promise<void>) | undefined} A hook called for each new connection. The client's data is not forwarded
   *   until the returned promise resolves.
   */
  connect;
  /** Simulated clock skew, subtracted from the `conclave-now` time in the deployment's responses. */
  clockLagSeconds = 0;
  /** @type {(text: string) => string} A hook that rewrites the raw HTTP data that a client sends. */
  editRequest = (text) => text;
  /**
   * A log of the traffic as seen from the clients' end of the link. A browser may send a request's body later than its
   * headers, so `missingBytes` tracks how much of the body is still outstanding.
   * @type {{ atMs: number, connection: number, what: string, bytes: number, call?: string, missingBytes: number }[]}
   */
  events = [];
  /** @type {Set<{ isSocket: boolean, close: () => void }>} */
  #connections = new Set();
  #lastNumber = 0;
  /** Resolves when traffic may flow. It is pending while `hold` is in effect. */
  #open = Promise.resolve();
  /** Resolves when the data that clients are currently sending may be forwarded. See `holdSent`. */
  #sentMayPass = Promise.resolve();
  /** The number of bytes that subscriptions may still receive. After that, they stall until `released` resolves. */
  #subscriptions = { bytesLeft: Infinity, released: Promise.resolve() };
  #busyUntilMs = 0;
  #server = net.createServer({ noDelay: true });
  url = "";

  /** @param {string} target */
  static async start(target) {
    const relay = new Relay();
    const { hostname: host, port } = new URL(target);
    relay.#server.on("connection", (client) =>
      relay.#connectSockets(client, net.connect({ host, port: Number(port), noDelay: true })),
    );
    relay.url = await listen(relay.#server);
    return relay;
  }

  /** The calls recorded in `events`, such as `OPTIONS Register`, `POST Register` or `socket Publish`. */
  get calls() {
    return this.events.flatMap(({ call }) => call ?? []);
  }

  /** Resolves when the most recent `holdSent` is released. */
  get sentMayPass() {
    return this.#sentMayPass;
  }

  /** The number of distinct connections in `events` on which a client sent data. */
  get usedConnections() {
    return new Set(this.events.filter(({ what }) => what === "sends").map(({ connection }) => connection)).size;
  }

  idle() {
    return until("the link to be idle", () => performance.now() > this.#busyUntilMs + IDLE_MS);
  }

  /** Pauses traffic in both directions until the returned function is called. Connections stay open. */
  hold() {
    /** @type {PromiseWithResolvers<void>} */
    const { promise, resolve } = Promise.withResolvers();
    this.#open = promise;
    return resolve;
  }

  /**
   * Buffers the data that clients send between now and the next `holdSent` call, until the returned function is called.
   * Responses are not affected.
   */
  holdSent() {
    /** @type {PromiseWithResolvers<void>} */
    const { promise, resolve } = Promise.withResolvers();
    this.#sentMayPass = promise;
    return resolve;
  }

  /**
   * Stalls subscriptions after they receive `bytesLeft` more bytes, until the returned function is called. Other calls
   * are not affected.
   * @param {number} bytesLeft
   */
  holdSubscriptionsAfter(bytesLeft) {
    /** @type {PromiseWithResolvers<void>} */
    const { promise, resolve } = Promise.withResolvers();
    this.#subscriptions = { bytesLeft, released: promise };
    return resolve;
  }

  /** Closes every connection that is not a WebSocket, as browsers and servers do after a few idle minutes. */
  closeHttpConnections() {
    for (const { isSocket, close } of this.#connections) if (!isSocket) close();
  }

  /** Drops every open connection. New connections are still accepted. */
  closeConnections() {
    for (const { close } of this.#connections) close();
  }

  stop() {
    this.#server.close();
    this.closeConnections();
  }

  /** @param {net.Socket} client @param {net.Socket} server */
  #connectSockets(client, server) {
    const number = (this.#lastNumber += 1);
    const connection = { isSocket: false, close: () => [client, server].forEach((end) => end.destroy()) };
    /** @param {string} what @param {number} bytes @param {string} [call] */
    const note = (what, bytes, call) => {
      const event = { atMs: performance.now(), connection: number, what, bytes, call, missingBytes: 0 };
      this.events.push(event);
      return event;
    };
    let isSubscription = false;
    let newestCall = { missingBytes: 0 };
    const up = this.#createDelayQueue(this.connectionTrips * this.tripMs);
    const connected = this.connect?.();
    if (connected) up(() => connected);
    const down = this.#createDelayQueue(0);
    this.#connections.add(connection);
    note("connects", 0);
    const readMessages = messageReader((message) => {
      const method = /^path:\S+\/(\w+)/m.exec(message.toString("latin1", 0, 128))?.[1];
      note("sends", message.length, method && `socket ${method}`);
    });
    client.on("data", (/** @type {Buffer} */ bytes) => {
      const mayPass = this.#sentMayPass;
      if (connection.isSocket) {
        readMessages(bytes);
        return up(() => mayPass.then(() => server.write(bytes)));
      }
      // Strip the extensions header to disable WebSocket compression, because the relay cannot read compressed
      // messages.
      const text = this.editRequest(bytes.toString("latin1").replace(/^sec-websocket-extensions:.*\r\n/im, ""));
      const event = note("sends", bytes.length, /^([A-Z]+) \S*\/(\w+) HTTP/.exec(text)?.slice(1).join(" "));
      if (event.call) newestCall = Object.assign(event, { missingBytes: requestBytes(text) });
      newestCall.missingBytes = Math.max(0, newestCall.missingBytes - text.length);
      if (event.call) isSubscription = event.call.includes("Subscribe");
      connection.isSocket = /^upgrade: websocket/im.test(text);
      up(() => mayPass.then(() => server.write(text, "latin1")));
    });
    server.on("data", (bytes) => {
      const text = bytes
        .toString("latin1")
        .replace(/(?<=conclave-now: ?)\d{10}/g, (seconds) => String(Number(seconds) - this.clockLagSeconds));
      down(async () => {
        const limit = this.#subscriptions;
        const passing = isSubscription ? Math.min(text.length, limit.bytesLeft) : text.length;
        if (isSubscription) limit.bytesLeft -= passing;
        note("receives", bytes.length);
        client.write(text.slice(0, passing), "latin1");
        if (passing === text.length) return;
        await limit.released;
        client.write(text.slice(passing), "latin1");
      });
    });
    server.on("error", connection.close).on("close", () => down(() => client.end()));
    client.on("error", connection.close).on("close", () => {
      this.#connections.delete(connection);
      up(() => server.destroy());
    });
  }

  /**
   * Returns a function that queues actions and runs them in order, each delayed by half a round trip. For an action
   * queued during the first `setUpMs`, the delay starts when that period ends.
   * @param {number} setUpMs @returns {(action: () => unknown) => void}
   */
  #createDelayQueue(setUpMs) {
    const readyMs = performance.now() + setUpMs;
    /** @type {Promise<unknown>} */
    let last = Promise.resolve();
    return (action) => {
      const dueMs = Math.max(performance.now(), readyMs) + this.tripMs / 2;
      this.#busyUntilMs = Math.max(this.#busyUntilMs, dueMs);
      const due = new Promise((resolve) => setTimeout(resolve, Math.max(0, dueMs - performance.now())));
      last = last
        .then(() => due)
        .then(() => this.#open)
        .then(action);
    };
  }
}

/** Returns the total size, including headers, of the HTTP request that starts with `text`. */
function requestBytes(/** @type {string} */ text) {
  const [head] = text.split("\r\n\r\n", 1);
  return `${head}\r\n\r\n`.length + Number(/^content-length: *(\d+)/im.exec(head)?.[1] ?? 0);
}

/**
 * Returns a function that parses the WebSocket bytes sent by a client, and calls `onMessage` with each frame's unmasked
 * payload (RFC 6455, section 5.2).
 * @param {(message: Buffer) => void} onMessage @returns {(bytes: Buffer) => void}
 */
function messageReader(onMessage) {
  let unread = Buffer.alloc(0);
  return (bytes) => {
    unread = Buffer.concat([unread, bytes]);
    while (unread.length >= 2) {
      const short = unread[1] & 0x7f;
      const start = { 126: 8, 127: 14 }[short] ?? 6;
      if (unread.length < start) return;
      const end = start + (short < 126 ? short : short === 126 ? unread.readUInt16BE(2) : unread.readUInt32BE(6));
      if (unread.length < end) return;
      onMessage(Buffer.from(unread.subarray(start, end).map((byte, at) => byte ^ unread[start - 4 + (at % 4)])));
      unread = unread.subarray(end);
    }
  };
}
