// Makes an agent's store large, by copying the rows of a real user under new names. Start at `Ballast.copyUser`.
//
// The copies do not verify. So a wake that touches one reports an error, and the benchmark fails.

import fs from "node:fs";
import path from "node:path";
import { DatabaseSync } from "node:sqlite";

const PREFIX = "conclave/agent/";

/** Bytes as a text of the same length, in which names can be replaced. */
const textOf = (bytes) => Buffer.from(bytes).toString("latin1");
const partsOf = (key) => key.slice(1, -1).split("\0\x02");

/** Another name of the same length, for each `number` below a million. The first and last characters of an id may have a meaning. */
function renamed(name, number) {
  const at = name.length - 10;
  const letters = [...String(number).padStart(6, "0")].map((digit) => "abcdefghij"[digit]).join("");
  return name.slice(0, at) + letters + name.slice(at + letters.length);
}

export class Ballast {
  #database;
  /** The real rows, as `[table, key, value]`. */
  #rows;

  /** Opens the store in which an agent knows `address`. Its runtime must not be running. */
  constructor(stateFolder, address) {
    for (const file of fs.globSync("**/*.sqlite", { cwd: stateFolder })) {
      const database = new DatabaseSync(path.join(stateFolder, file));
      const tables = database.prepare(`SELECT name FROM sqlite_schema WHERE name LIKE '${PREFIX}%'`).all();
      const rows = tables.flatMap(({ name }) =>
        database
          .prepare(`SELECT key, value FROM "${name}"`)
          .all()
          .map(({ key, value }) => [name, textOf(key), textOf(value)]),
      );
      if (rows.some(([, key]) => key.includes(address))) [this.#database, this.#rows] = [database, rows];
      else database.close();
    }
    this.#database.exec("PRAGMA synchronous = OFF; PRAGMA cache_size = -500000");
  }

  /** Adds `count` users like the one with this device. Its id ends with ten characters of padding, and begins the keys of its approvals. */
  copyUser({ address, user }, count) {
    const names = this.#namesOf(address, user);
    const pattern = new RegExp(names.join("|"), "g");
    const rows = this.#rows.filter(([, key]) => names.some((name) => key.includes(name)));
    const insert = (table) => [table, this.#database.prepare(`INSERT INTO "${table}" VALUES (?, ?)`)];
    const inserts = new Map([...new Set(rows.map(([table]) => table))].map(insert));
    this.#database.exec("BEGIN");
    for (let number = 0; number < count; number += 1) {
      const others = new Map(names.map((name) => [name, renamed(name, number)]));
      const copy = (text) =>
        Buffer.from(
          text.replace(pattern, (name) => others.get(name)),
          "latin1",
        );
      for (const [table, key, value] of rows) inserts.get(table).run(copy(key), copy(value));
    }
    this.#database.exec("COMMIT");
  }

  close() {
    this.#database.close();
  }

  /** The names and ids by which the rows of a device and its user are found. */
  #namesOf(address, user) {
    const keys = this.#rows.map(([, key]) => partsOf(key));
    const [, , conversation] = keys.find(([index, found]) => index === "address" && found === address);
    const [, topic] = keys.find(([index, , found]) => index === "topic" && found === conversation);
    const [, , summary] = this.#rows.find(([, key]) => partsOf(key).join() === `conversation,${conversation}`);
    const line = new RegExp(`^approvals/lines/(.+)/${address}$`);
    const requests = keys.flatMap(([, name]) => line.exec(name)?.[1] ?? []);
    const party = /prn_[\w-]{22}/.exec(summary)?.[0] ?? [];
    return [address.slice("agent:".length), user.slice("user:".length), conversation, topic, requests, party].flat();
  }
}
