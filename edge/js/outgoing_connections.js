// @ts-check
// The Worker's outgoing connections: message streams to shards, and HTTP requests to other servers.
//
// This replaces `WebSocket::events` and `Fetch` from the `worker` crate. That crate's event queue is unbounded, whereas
// ours holds up to 8 MiB, and its body stream reports an aborted transfer as a normal end.

/**
 * Resolves with the value of `promise`, or with `undefined` if it has not settled within `milliseconds`.
 * @type {<T>(milliseconds: number, promise: Promise<T>) => Promise<T | undefined>}
 */
export function withTimeout(milliseconds, promise) {
  return new Promise((resolve, reject) => {
    const handle = setTimeout(() => resolve(undefined), milliseconds);
    promise.finally(() => clearTimeout(handle)).then(resolve, reject);
  });
}

/** Concatenates the chunks of a body into one array. */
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
const QUEUED_BYTES_MAX = 8 * 1024 * 1024;

/** The Worker's end of a message stream to an object. */
class ObjectMessageStream {
  #webSocket;
  /** @type {Uint8Array[]} */
  #queue = [];
  #queuedBytes = 0;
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
    this.#queue.push(new Uint8Array(data));
    this.#queuedBytes += data.byteLength;
    if (this.#queuedBytes > QUEUED_BYTES_MAX) this.close();
    this.wake();
  }

  #end() {
    this.#ended = true;
    this.wake();
  }

  /** Sends one message. Does nothing if the stream has ended. */
  send(/** @type {Uint8Array} */ message) {
    if (this.#ended) return;
    try {
      this.#webSocket.send(message);
    } catch {
      // Expected: the peer has disconnected, which the close event handles.
    }
  }

  /** Removes and returns the oldest queued message, if there is one. */
  take() {
    const message = this.#queue.shift();
    this.#queuedBytes -= message?.length ?? 0;
    return message;
  }

  /** Whether no more messages will be queued. */
  get ended() {
    return this.#ended;
  }

  /** Closes the stream. Queued messages can still be taken. */
  close() {
    if (this.#ended) return;
    this.#ended = true;
    try {
      this.#webSocket.close(1000);
    } catch {
      // Expected: a Rust destructor has called this outside the socket's request, with which the socket has ended.
    }
  }

  /** Closes the stream and clears `wake`, so that the callback is never called again. */
  drop() {
    this.wake = () => {};
    this.close();
  }
}

/** A placeholder URL for opening a message stream to an object. It is never resolved. */
const OBJECT_URL = "http://object/";

/** A pending attempt to open a message stream to a Durable Object. */
export class PendingConnection {
  #isWanted = true;
  /** @type {ObjectMessageStream | undefined} */
  #upstream;

  /** @param {DurableObjectNamespace} namespace @param {string} name @param {number} deadlineMs */
  constructor(namespace, name, deadlineMs) {
    /** Resolves with the stream, or with `undefined` if the deadline passes first. */
    this.opened = withTimeout(deadlineMs, this.#open(namespace, name));
  }

  async #open(/** @type {DurableObjectNamespace} */ namespace, /** @type {string} */ name) {
    const stub = namespace.getByName(name);
    const { status, webSocket } = await stub.fetch(OBJECT_URL, { headers: { upgrade: "websocket" } });
    if (!webSocket) throw new Error(`HTTP status ${status}`);
    this.#upstream = new ObjectMessageStream(webSocket);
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
 * Sends the JSON `body` in a POST request, or an uncached GET if there is no body.
 *
 * Resolves with the response body, with the HTTP status if it is not 200, with `null` if the body is longer than
 * `maxBytes`, or with `undefined` on timeout. Redirects are not followed, and are returned as their status.
 * @param {string} url
 * @param {Uint8Array | undefined} body
 * @param {number} maxBytes
 * @param {number} deadlineMs
 */
export async function fetchJson(url, body, maxBytes, deadlineMs) {
  const json = "application/json";
  /** @type {RequestInit} */
  const request = body
    ? { method: "POST", headers: { accept: json, "content-type": json }, body }
    : { headers: { accept: json }, cache: "no-store" };
  const controller = new AbortController();
  const sendRequest = async () => {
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
    return await withTimeout(deadlineMs, sendRequest());
  } finally {
    // Cancel the request if it is still running.
    controller.abort();
  }
}

/**
 * Posts a push notification to a caller-supplied URL, without following redirects. Resolves with the response's status
 * and `Retry-After` header, or with `undefined` on timeout.
 *
 * Under our workerd configuration, `fetch` can reach private addresses and `ConclavePublicNetwork` cannot. Cloudflare
 * has no such binding, and its `fetch` reaches only public addresses.
 * @param {{ ConclavePublicNetwork?: Fetcher }} env
 * @param {string} url
 * @param {[string, string][]} headers
 * @param {Uint8Array} body
 * @param {boolean} isLocal Whether the operator has listed the URL's origin as local.
 * @param {number} deadlineMs
 * @returns {Promise<[number, string | null] | undefined>}
 */
export async function postPush(env, url, headers, body, isLocal, deadlineMs) {
  const controller = new AbortController();
  /** @type {RequestInit} */
  const request = { method: "POST", headers, body, redirect: "manual", signal: controller.signal };
  try {
    const network = isLocal ? undefined : env.ConclavePublicNetwork;
    const pendingResponse = network ? network.fetch(url, request) : fetch(url, request);
    const response = await withTimeout(deadlineMs, pendingResponse);
    return response && [response.status, response.headers.get("retry-after")];
  } finally {
    // Abort the request, because the response body is never read.
    controller.abort();
  }
}
