// @ts-check
// The Worker's outgoing connections: message streams to shards, and HTTP requests to other servers.
//
// This replaces `WebSocket::events` and `Fetch` of the crate `worker`. Its event queue has no limit; ours holds 8 MiB. Its
// body stream reports an aborted transfer as a normal end.

/**
 * The value of `promise`, or `undefined` once `milliseconds` have passed.
 * @type {<T>(milliseconds: number, promise: Promise<T>) => Promise<T | undefined>}
 */
export function within(milliseconds, promise) {
  return new Promise((resolve, reject) => {
    const handle = setTimeout(() => resolve(undefined), milliseconds);
    promise.finally(() => clearTimeout(handle)).then(resolve, reject);
  });
}

/** Joins the pieces of a body. */
export function concatenate(/** @type {Uint8Array[]} */ pieces) {
  if (pieces.length === 1) return pieces[0];
  const whole = new Uint8Array(pieces.reduce((sum, piece) => sum + piece.length, 0));
  let offset = 0;
  for (const piece of pieces) {
    whole.set(piece, offset);
    offset += piece.length;
  }
  return whole;
}

/**
 * The maximum number of bytes queued on a message stream. Beyond it, the stream ends as if it had broken, and the
 * session resumes from its cursors.
 */
const WAITING_BYTES_MAX = 8 * 1024 * 1024;

/** The Worker's end of a message stream to an object. */
class Upstream {
  #webSocket;
  /** @type {Uint8Array[]} */
  #waiting = [];
  #waitingBytes = 0;
  #ended = false;
  /** Called when a message arrives or the stream ends. */
  wake = () => {};

  constructor(/** @type {WebSocket} */ webSocket) {
    this.#webSocket = webSocket;
    webSocket.addEventListener("message", ({ data }) => this.#receive(data));
    webSocket.addEventListener("close", () => this.#end());
    webSocket.addEventListener("error", () => this.#end());
    webSocket.binaryType = "arraybuffer";
    webSocket.accept();
  }

  #receive(/** @type {unknown} */ data) {
    if (this.#ended || !(data instanceof ArrayBuffer)) return;
    this.#waiting.push(new Uint8Array(data));
    this.#waitingBytes += data.byteLength;
    if (this.#waitingBytes > WAITING_BYTES_MAX) this.close();
    this.wake();
  }

  #end() {
    this.#ended = true;
    this.wake();
  }

  /** Sends one message, if the other end is still there. */
  send(/** @type {Uint8Array} */ message) {
    if (this.#ended) return;
    try {
      this.#webSocket.send(message);
    } catch {
      // Expected: the other end has gone; the close event handles that.
    }
  }

  /** Removes and returns the oldest queued message, if there is one. */
  take() {
    const message = this.#waiting.shift();
    this.#waitingBytes -= message?.length ?? 0;
    return message;
  }

  /** Whether no more messages will be queued. */
  get ended() {
    return this.#ended;
  }

  /** Closes the stream. Queued messages can still be taken. */
  close() {
    if (!this.#ended) this.#webSocket.close(1000);
    this.#ended = true;
  }

  /** Closes the stream for good: `wake` is not called again. */
  drop() {
    this.wake = () => {};
    this.close();
  }
}

/** A placeholder URL for opening a message stream to an object. It is never resolved. */
const OBJECT_URL = "http://object/";

/** A message stream to an object that is being opened. */
export class Connecting {
  #isWanted = true;
  /** @type {Upstream | undefined} */
  #upstream;

  /** @param {DurableObjectNamespace} namespace @param {string} name @param {number} deadlineMs */
  constructor(namespace, name, deadlineMs) {
    /** Resolves with the stream, or with `undefined` when the deadline passed. */
    this.opened = within(deadlineMs, this.#open(namespace, name));
  }

  async #open(/** @type {DurableObjectNamespace} */ namespace, /** @type {string} */ name) {
    const stub = namespace.getByName(name);
    const { status, webSocket } = await stub.fetch(OBJECT_URL, { headers: { upgrade: "websocket" } });
    if (!webSocket) throw new Error(`HTTP status ${status}`);
    this.#upstream = new Upstream(webSocket);
    if (!this.#isWanted) this.#upstream.close();
    return this.#upstream;
  }

  /** Closes the stream now, or as soon as it has opened. */
  giveUp() {
    this.#isWanted = false;
    this.#upstream?.drop();
  }
}

/**
 * Posts `body`, or sends an uncached GET if there is none.
 *
 * Resolves with the answer's bytes, with its HTTP status when that is not 200, with `null` when it is
 * longer than `maxBytes`, or with `undefined` when the deadline passed. A redirect is returned as its status.
 * @param {string} url @param {Uint8Array | undefined} body @param {number} maxBytes @param {number} deadlineMs
 */
export async function fetchJson(url, body, maxBytes, deadlineMs) {
  const json = "application/json";
  /** @type {RequestInit} */
  const request = body
    ? { method: "POST", headers: { accept: json, "content-type": json }, body }
    : { headers: { accept: json }, cache: "no-store" };
  const controller = new AbortController();
  const ask = async () => {
    const response = await fetch(url, { ...request, redirect: "manual", signal: controller.signal });
    if (response.status !== 200) return response.status;
    const pieces = [];
    let length = 0;
    for await (const piece of response.body ?? []) {
      length += piece.length;
      if (length > maxBytes) return null;
      pieces.push(piece);
    }
    return concatenate(pieces);
  };
  try {
    return await within(deadlineMs, ask());
  } finally {
    // Cancel the request if it is still running.
    controller.abort();
  }
}

/**
 * Posts to a URL that a caller has chosen. Resolves with the answer's status, also for a redirect, or with `undefined`
 * when the deadline passed.
 *
 * Under our own configuration of workerd, `fetch` reaches private addresses and `ConclavePublicNetwork` does not. Cloudflare
 * has no such binding, and its `fetch` reaches only public addresses.
 * @param {{ ConclavePublicNetwork?: Fetcher }} env @param {string} url @param {[string, string][]} headers @param {Uint8Array} body
 * @param {boolean} isLocal Whether the operator has listed the URL's origin as local.
 * @param {number} deadlineMs
 */
export async function postPush(env, url, headers, body, isLocal, deadlineMs) {
  const controller = new AbortController();
  /** @type {RequestInit} */
  const request = { method: "POST", headers, body, redirect: "manual", signal: controller.signal };
  try {
    const network = isLocal ? undefined : env.ConclavePublicNetwork;
    const answer = network ? network.fetch(url, request) : fetch(url, request);
    return (await within(deadlineMs, answer))?.status;
  } finally {
    // The answer's body is never read.
    controller.abort();
  }
}
