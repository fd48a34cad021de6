// @ts-nocheck
// A Worker whose Durable Objects open a recorded store and are reset partway through. It runs from a copy placed in a
// release's `dist` folder.

import { DurableObject } from "cloudflare:workers";
import wasm from "./conclave_web_client_bg.wasm";
import { ObjectDatabase } from "./hosts/durable_object/database.js";
import { openInDurableObject } from "./endpoint/open_variants.js";

export class Agent extends DurableObject {
  /** Writes a recorded store into the object's storage. The values in `rows` are arrays of bytes. */
  plant(version, tables, rows) {
    const changes = rows.map(([table, key, bytes]) => [table, key, Uint8Array.from(bytes)]);
    ObjectDatabase.upgrade(this.ctx.storage, "agent", { version, tables }, changes);
  }

  /** Returns the values of a table's rows as text, or `null` if the table does not exist. */
  rows(table, name = "agent") {
    const database = ObjectDatabase.existing(this.ctx.storage, name);
    if (!database?.tables.includes(table)) return null;
    return database.readNow([[table, "below", [], 1_000]])[0].map(([, bytes]) => new TextDecoder().decode(bytes));
  }

  /**
   * Opens the agent offline, and resets the object during commit number `fatalCommit`. Returns the names of the tables
   * that were read before the first commit.
   */
  async open(fatalCommit) {
    const { storage } = this.ctx;
    const read = new Set();
    let commits = 0;
    const exec = (statement, ...values) => {
      const [, table] = /^SELECT .* FROM "conclave\/agent\/(\w+)"/.exec(statement) ?? [];
      if (table && commits === 0) read.add(table);
      return storage.sql.exec(statement, ...values);
    };
    const transactionSync = (work) =>
      storage.transactionSync(() => {
        commits += 1;
        work();
        if (commits === fatalCommit) this.ctx.abort("planted");
      });
    const watched = { kv: storage.kv, sql: { exec, databaseSize: 0 }, transactionSync };
    const options = { url: "http://127.0.0.1:1", name: "alice", confirmAddress: true, wasm };
    const endpoint = await openInDurableObject(watched, options, console.error, "");
    await endpoint.close();
    return [...read].sort();
  }
}

export default {
  async fetch(request, env) {
    const [, name, method] = new URL(request.url).pathname.split("/");
    try {
      return Response.json({ result: await env.AGENT.getByName(name)[method](...(await request.json())) });
    } catch (error) {
      return new Response(error.message, { status: 500 });
    }
  },
};
