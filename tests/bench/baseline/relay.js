// The baseline for a post over WebSockets: the backend's architecture in plain JavaScript, without any validation. A
// Worker terminates each client's socket and forwards every message to a single shard. Like the real shard, it commits
// in batches, drops duplicates and writes three rows per envelope.
//
// A publish is a list of envelopes, each with a four-byte length prefix. A response starts with the byte 0x40, and a
// pushed message with 0.

import { DurableObject } from "cloudflare:workers";

const RESPONSE = new Uint8Array(200).fill(0x40);

function splitEnvelopes(publish) {
  const view = new DataView(publish);
  const envelopes = [];
  for (let at = 0; at < publish.byteLength; at += 4 + view.getUint32(at))
    envelopes.push(new Uint8Array(publish, at + 4, view.getUint32(at)));
  return envelopes;
}

export class Shard extends DurableObject {
  #sql = this.ctx.storage.sql;
  #queue = [];
  #isCommitting = false;

  constructor(ctx, env) {
    super(ctx, env);
    this.#sql.exec(`
      CREATE TABLE IF NOT EXISTS envelope (seq INTEGER PRIMARY KEY, topic_id INTEGER, hash BLOB, server_ns INTEGER, body BLOB);
      CREATE UNIQUE INDEX IF NOT EXISTS by_topic ON envelope (topic_id, seq);
      CREATE UNIQUE INDEX IF NOT EXISTS by_hash ON envelope (topic_id, hash)`);
  }

  fetch() {
    const { 0: theirs, 1: ours } = new WebSocketPair();
    ours.binaryType = "arraybuffer";
    this.ctx.acceptWebSocket(ours);
    return new Response(null, { status: 101, webSocket: theirs });
  }

  async webSocketMessage(socket, publish) {
    const envelopes = splitEnvelopes(publish);
    const hashes = await Promise.all(envelopes.map((envelope) => crypto.subtle.digest("SHA-256", envelope)));
    await new Promise((done) => {
      this.#queue.push({ envelopes, hashes, done });
      if (!this.#isCommitting) this.#commit();
    });
    for (const reader of this.ctx.getWebSockets()) reader.send(publish);
    socket.send(RESPONSE);
  }

  webSocketClose(socket) {
    socket.close();
  }

  async #commit() {
    this.#isCommitting = true;
    while (this.#queue.length > 0) {
      const batch = this.#queue.splice(0);
      this.ctx.storage.transactionSync(() => {
        for (const { envelopes, hashes } of batch)
          for (const [at, envelope] of envelopes.entries()) this.#insert(hashes[at], envelope);
      });
      await this.ctx.storage.sync();
      for (const { done } of batch) done();
    }
    this.#isCommitting = false;
  }

  #insert(hash, envelope) {
    if (this.#sql.exec("SELECT seq FROM envelope WHERE topic_id = 1 AND hash = ?", hash).toArray().length === 0)
      this.#sql.exec("INSERT INTO envelope VALUES (NULL, 1, ?, ?, ?)", hash, Date.now(), envelope);
  }
}

export default {
  async fetch(request, env) {
    const { webSocket: upstream } = await env.SHARD.getByName("shard").fetch(request);
    const { 0: theirs, 1: ours } = new WebSocketPair();
    for (const socket of [upstream, ours]) {
      socket.binaryType = "arraybuffer";
      socket.accept();
    }
    upstream.addEventListener("message", ({ data }) => ours.send(data));
    ours.addEventListener("message", ({ data }) => upstream.send(data));
    ours.addEventListener("close", () => upstream.close());
    return new Response(null, { status: 101, webSocket: theirs });
  },
};
