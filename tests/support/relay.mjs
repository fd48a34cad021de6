// A slow network link in front of a deployment. It delays every byte, charges for new connections, and lists the calls.

import net from "node:net";
import { listen } from "./listen.mjs";
import { until } from "./until.mjs";

/** The link counts as idle after this long without a byte. */
const IDLE_MS = 200;

export class Relay {
  /** The time of a round trip. */
  tripMs = 0;
  /** The trips that a new connection waits before its first byte leaves. TCP and TLS 1.3 take two. */
  connectionTrips = 2;
  /**
   * @type {(() => Promise<void>) | undefined} Called for each new connection, whose first byte waits for the result.
   */
  connect;
  /** Subtracted from the time that the deployment's answers show. */
  clockLagSeconds = 0;
  /** @type {(text: string) => string} Edits the text of what a client sends over HTTP. */
  editRequest = (text) => text;
  /**
   * What clients sent and received, at their end of the link. A browser may write a call's body later than its head:
   * `missingBytes` is how much of the body it has not written yet.
   * @type {{ atMs: number, connection: number, what: string, bytes: number, call?: string, missingBytes: number }[]}
   */
  events = [];
  /** @type {Set<{ isSocket: boolean, close: () => void }>} */
  #connections = new Set();
  #lastNumber = 0;
  /** Settles when bytes may pass. */
  #open = Promise.resolve();
  /** Settles when the bytes that clients send now may pass. */
  #sentMayPass = Promise.resolve();
  /** How many more bytes subscriptions may receive before they wait for `released`. */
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

  /** The calls among the events, such as `OPTIONS Register`, `POST Register` or `socket Publish`. */
  get calls() {
    return this.events.flatMap(({ call }) => call ?? []);
  }

  /** Settles when `holdSent` lets pass what clients send now. */
  get sentMayPass() {
    return this.#sentMayPass;
  }

  /** The number of connections on which clients sent something, among the events. */
  get usedConnections() {
    return new Set(this.events.filter(({ what }) => what === "sends").map(({ connection }) => connection)).size;
  }

  idle() {
    return until("the link to be idle", () => performance.now() > this.#busyUntilMs + IDLE_MS);
  }

  /** Lets no byte pass, in either direction, until the returned function is called. Connections stay open. */
  hold() {
    /** @type {PromiseWithResolvers<void>} */
    const { promise, resolve } = Promise.withResolvers();
    this.#open = promise;
    return resolve;
  }

  /**
   * Holds what clients send from now until the next call of this method. The returned function lets that pass. Answers
   * pass at once.
   */
  holdSent() {
    /** @type {PromiseWithResolvers<void>} */
    const { promise, resolve } = Promise.withResolvers();
    this.#sentMayPass = promise;
    return resolve;
  }

  /**
   * Lets subscriptions receive this many more bytes, and then none until the returned function is called. Other calls
   * go on.
   * @param {number} bytesLeft
   */
  holdSubscriptionsAfter(bytesLeft) {
    /** @type {PromiseWithResolvers<void>} */
    const { promise, resolve } = Promise.withResolvers();
    this.#subscriptions = { bytesLeft, released: promise };
    return resolve;
  }

  /** Closes every connection that is not a WebSocket, as browsers and servers do after a few quiet minutes. */
  closeHttpConnections() {
    for (const { isSocket, close } of this.#connections) if (!isSocket) close();
  }

  /** Breaks every connection. New ones work. */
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
      // Compressed messages could not be read here.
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
   * Returns a function that runs actions in order, each half a trip late. None leaves in the first `setUpMs`.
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

/** The size of the HTTP request that `text` begins, with its head. */
function requestBytes(/** @type {string} */ text) {
  const [head] = text.split("\r\n\r\n", 1);
  return `${head}\r\n\r\n`.length + Number(/^content-length: *(\d+)/im.exec(head)?.[1] ?? 0);
}

/**
 * Returns a function that takes a client's WebSocket bytes, and passes on each frame's payload (RFC 6455, section 5.2).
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
