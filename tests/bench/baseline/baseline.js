// The baseline for the backend benchmarks: a minimal Durable Object in plain JavaScript. It hashes the
// request body with SHA-256, inserts one row with one unique index, responds, and optionally sends the body to every
// open WebSocket. It does no framing, decoding or ordering across objects.

import { DurableObject } from "cloudflare:workers";

/** The size of the big-endian length prefix of each piece in a batch. */
const LENGTH_BYTES = 4;

/** Splits a body into its length-prefixed pieces. */
function splitPieces(body) {
  const view = new DataView(body);
  const pieces = [];
  for (let at = 0; at < body.byteLength; ) {
    const length = view.getUint32(at);
    pieces.push(body.slice(at + LENGTH_BYTES, at + LENGTH_BYTES + length));
    at += LENGTH_BYTES + length;
  }
  return pieces;
}

const digest = (bytes) => crypto.subtle.digest("SHA-256", bytes);

export class Baseline extends DurableObject {
  #sql = this.ctx.storage.sql;

  constructor(ctx, env) {
    super(ctx, env);
    this.#sql.exec(
      "CREATE TABLE IF NOT EXISTS row (seq INTEGER PRIMARY KEY, hash BLOB NOT NULL UNIQUE, body BLOB NOT NULL)",
    );
  }

  #insert(hash, body) {
    return this.#sql.exec("INSERT INTO row (hash, body) VALUES (?, ?) RETURNING seq", hash, body).one().seq;
  }

  async #store(request) {
    const body = await request.arrayBuffer();
    return String(this.#insert(await digest(body), body));
  }

  /** Stores a row and sends it to every WebSocket. The output gate delays all output until it is durable. */
  async #broadcast(request) {
    const body = await request.arrayBuffer();
    const seq = this.#insert(await digest(body), body);
    for (const webSocket of this.ctx.getWebSockets()) webSocket.send(body);
    return String(seq);
  }

  #listen() {
    const { 0: theirs, 1: ours } = new WebSocketPair();
    this.ctx.acceptWebSocket(ours);
    return new Response(null, { status: 101, webSocket: theirs });
  }

  async #storeBatch(request) {
    const pieces = splitPieces(await request.arrayBuffer());
    const hashes = await Promise.all(pieces.map(digest));
    const ids = this.ctx.storage.transactionSync(() => pieces.map((piece, at) => this.#insert(hashes[at], piece)));
    return ids.join();
  }

  /** Reads the first `count` rows and concatenates their bodies. */
  #readRows(count) {
    const rows = [...this.#sql.exec("SELECT body FROM row ORDER BY seq LIMIT ?", count).raw()];
    const page = new Uint8Array(rows.reduce((sum, [body]) => sum + body.byteLength, 0));
    let at = 0;
    for (const [body] of rows) {
      page.set(new Uint8Array(body), at);
      at += body.byteLength;
    }
    return page;
  }

  async fetch(request) {
    const [, , method, count] = new URL(request.url).pathname.split("/");
    switch (method) {
      case "store":
        return new Response(await this.#store(request));
      case "broadcast":
        return new Response(await this.#broadcast(request));
      case "listen":
        return this.#listen();
      case "store-batch":
        return new Response(await this.#storeBatch(request));
      case "rows":
        return new Response(this.#readRows(Number(count)));
      default:
        return new Response(null, { status: 404 });
    }
  }
}

export default {
  async fetch(request, env) {
    const [, name, method] = new URL(request.url).pathname.split("/");
    if (method !== "pair") return env.BASELINE.getByName(name).fetch(request);
    // Call two Durable Objects, one after the other.
    const body = await request.arrayBuffer();
    for (const half of ["a", "b"]) {
      await (
        await env.BASELINE.getByName(name + half).fetch("http://baseline/x/store", { method: "POST", body })
      ).text();
    }
    return new Response("done");
  },
};
