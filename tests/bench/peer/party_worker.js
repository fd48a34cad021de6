// The baseline: an ordered log built on partyserver, with one room for each topic. It checks nothing.

import { Server, routePartykitRequest } from "partyserver";

const PAGE = 1000;

export class Log extends Server {
  static options = { hibernate: true };

  onStart() {
    this.ctx.storage.sql.exec("CREATE TABLE IF NOT EXISTS messages (id INTEGER PRIMARY KEY, body TEXT NOT NULL)");
  }

  /** Stores, acknowledges and broadcasts a message. The runtime holds back the output until the write is durable. */
  onMessage(connection, body) {
    const { id } = this.ctx.storage.sql.exec("INSERT INTO messages (body) VALUES (?) RETURNING id", body).one();
    connection.send(JSON.stringify({ ack: id }));
    this.broadcast(JSON.stringify({ id, body }));
  }

  /** Returns a page of the messages that follow the id in the `after` parameter. */
  onRequest(request) {
    const after = Number(new URL(request.url).searchParams.get("after"));
    const page = this.ctx.storage.sql.exec(
      "SELECT id, body FROM messages WHERE id > ? ORDER BY id LIMIT ?",
      after,
      PAGE,
    );
    return Response.json(page.toArray());
  }
}

export default {
  async fetch(request, env) {
    return (await routePartykitRequest(request, env)) ?? new Response(null, { status: 404 });
  },
};
