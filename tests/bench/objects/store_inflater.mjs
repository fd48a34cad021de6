// Inflates an agent's store by copying a real user's rows under new names. Start reading at `StoreInflater.copyUser`.
//
// The copied rows fail verification, so a wake that touches one reports an error and fails the benchmark.

import fs from "node:fs";
import path from "node:path";
import { DatabaseSync } from "node:sqlite";
import { writeTable } from "../../../target/client-package/dist/hosts/sql_tables.js";

const PREFIX = "conclave/agent/";

/** Decodes bytes into a string with one character per byte, so that names can be found and replaced in it. */
const toLatin1 = (bytes) => Buffer.from(bytes).toString("latin1");
const keyParts = (key) => key.slice(1, -1).split("\0\x02");

/**
 * The offset, from the end of a name, of the six letters that are replaced in a copy. The first and last characters of
 * an id are kept, because they may be significant.
 */
const LETTERS_FROM_END = 10;
const nameLetters = (number) => Buffer.from([...String(number).padStart(6, "0")].map((digit) => 97 + Number(digit)));

/**
 * Returns a function that renames the users in a row. It takes a few letters, and returns the bytes of `text` with
 * those letters overwriting part of each match of `names`. All calls share one buffer.
 */
function makeRowTemplate(text, names) {
  const bytes = Buffer.from(text, "latin1");
  const places = [...text.matchAll(names)].map(({ 0: name, index }) => index + name.length - LETTERS_FROM_END);
  return (letters) => {
    for (const at of places) bytes.set(letters, at);
    return bytes;
  };
}

/** Applies the changes in the store's journal to their tables. Even a closed store has such unapplied changes. */
function flushJournal(database) {
  const run = (statement, ...values) => database.prepare(statement).all(...values);
  for (const { value } of run(`SELECT value FROM "${PREFIX}recent_changes"`))
    for (const [, place, row] of Buffer.from(value)
      .toString()
      .matchAll(/([^\t\n]+)(?:\t([^\n]*))?\n/g)) {
      const [table, ...key] = JSON.parse(place);
      writeTable(run, [PREFIX + table, key, row === undefined ? row : Buffer.from(row)]);
    }
  run(`DELETE FROM "${PREFIX}recent_changes"`);
}

export class StoreInflater {
  #database;
  /** The store's original rows, as `[table, key, value]`. */
  #rows;

  /** Opens the agent store in `stateFolder` that has rows for `address`. The agent's runtime must not be running. */
  constructor(stateFolder, address) {
    for (const file of fs.globSync("**/*.sqlite", { cwd: stateFolder })) {
      const database = new DatabaseSync(path.join(stateFolder, file));
      const tables = database.prepare(`SELECT name FROM sqlite_schema WHERE name LIKE '${PREFIX}%'`).all();
      if (tables.length > 0) flushJournal(database);
      const rows = tables.flatMap(({ name }) =>
        database
          .prepare(`SELECT key, value FROM "${name}"`)
          .all()
          .map(({ key, value }) => [name, toLatin1(key), toLatin1(value)]),
      );
      if (rows.some(([, key]) => key.includes(address))) {
        this.#database = database;
        this.#rows = rows;
      } else database.close();
    }
    this.#database.exec("PRAGMA journal_mode = DELETE; PRAGMA synchronous = OFF; PRAGMA cache_size = -500000");
  }

  /** Adds `count` copies of the given device's user. The user's id must end with ten characters of padding. */
  copyUser({ address, user }, count) {
    const names = this.#namesOf(address, user);
    const pattern = new RegExp(names.join("|"), "g");
    const rows = this.#rows
      .filter(([, key]) => names.some((name) => key.includes(name)))
      .map(([table, key, value]) => [table, makeRowTemplate(key, pattern), makeRowTemplate(value, pattern)]);
    const insert = (table) => [table, this.#database.prepare(`INSERT INTO "${table}" VALUES (?, ?)`)];
    const inserts = new Map([...new Set(rows.map(([table]) => table))].map(insert));
    this.#database.exec("BEGIN");
    for (let number = 0; number < count; number += 1) {
      const letters = nameLetters(number);
      for (const [table, key, value] of rows) inserts.get(table).run(key(letters), value(letters));
    }
    this.#database.exec("COMMIT");
  }

  close() {
    this.#database.exec("PRAGMA journal_mode = WAL");
    this.#database.close();
  }

  /** Returns the names and ids that identify the rows of a device and its user. */
  #namesOf(address, user) {
    const keys = this.#rows.map(([, key]) => keyParts(key));
    const [, , conversation] = keys.find(([index, found]) => index === "address" && found === address);
    const [, topic] = keys.find(([index, , found]) => index === "topic" && found === conversation);
    const [, , summary] = this.#rows.find(([, key]) => keyParts(key).join() === `conversation,${conversation}`);
    const party = /prn_[\w-]{22}/.exec(summary)?.[0] ?? [];
    return [address.slice("agent:".length), user.slice("user:".length), conversation, topic, party].flat();
  }
}
