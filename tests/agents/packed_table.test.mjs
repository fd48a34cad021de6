// Tests packed tables, in which a Durable Object stores several certified records per row (a pack). The tests run on
// Node's SQLite, which has the same page layout.

import assert from "node:assert/strict";
import { DatabaseSync } from "node:sqlite";
import { test } from "node:test";
import { ObjectDatabase } from "../../target/client-package/dist/hosts/durable_object/database.js";
import { chooseSeed, seededRandom } from "../support/random.mjs";

const PACKED = "certified_records";
const PLAIN = "plain";
const PACKED_IN_SQL = `conclave/agent/${PACKED}`;

/** The sizes of four records, in bytes. Without packing, three of them would each need an overflow page. */
const RECORD_BYTES = [1_960, 1_960, 3_240, 680];

function open() {
  const sqlite = new DatabaseSync(":memory:");
  const run = (statement, ...values) => sqlite.prepare(statement).all(...values);
  const storage = {
    kv: { get: () => undefined, put: () => undefined },
    sql: { exec: (...args) => ({ toArray: () => run(...args) }) },
    transactionSync: (work) => work(),
  };
  const database = ObjectDatabase.upgrade(storage, "agent", { version: 1, tables: [PACKED, PLAIN] }, []);
  return {
    run,
    number: (query) => Object.values(run(query)[0])[0],
    write: (...change) => database.transact(true, [], [], () => [change]),
    read: (...lookup) => database.readNow([lookup])[0],
  };
}

test("a packed table returns the same results as a plain table after random writes", async () => {
  const random = seededRandom(chooseSeed());
  const { write, read } = open();
  const anyKey = () => [["a", "ab", "b"][random(3)], random(40)];
  const anyValue = () => new Uint8Array(random(2) ? random(20) : random(9_000)).fill(random(256));
  for (let step = 1; step <= 1_000; step += 1) {
    const change = step % 400 === 0 ? [] : [anyKey(), random(3) ? anyValue() : undefined];
    for (const table of [PACKED, PLAIN]) await write(table, ...change);
    const start = anyKey().slice(0, random(3));
    const limit = 1 + random(50);
    for (const lookup of [
      ["at", anyKey(), 1],
      ["below", start, limit],
      ["after", start, limit],
      ["after", start, limit, anyKey()],
    ])
      assert.deepEqual(read(PACKED, ...lookup), read(PLAIN, ...lookup), JSON.stringify(lookup));
  }
});

test("four packed records totalling under 8 KB use at most 10 KB, and each write changes one row", async () => {
  const { number, write } = open();
  const users = 10;
  const rounds = 30;
  for (let round = 0; round < rounds; round += 1)
    for (let user = 0; user < users; user += 1)
      for (const [index, bytes] of RECORD_BYTES.entries())
        await write(PACKED, [String(user).padStart(47), round * RECORD_BYTES.length + index], new Uint8Array(bytes));
  assert.equal(number("SELECT total_changes()"), users * rounds * RECORD_BYTES.length);
  const bytes = (number("PRAGMA page_count") * number("PRAGMA page_size")) / (users * rounds);
  assert.ok(bytes <= 10_000, `${bytes} bytes`);
  assert.ok(number(`SELECT max(length(value)) FROM "${PACKED_IN_SQL}"`) < 20_000);
});

test("deleting a record removes its bytes from the pack, and deleting the last one removes the row", async () => {
  const { number, write } = open();
  for (const [ordinal, text] of ["secret", "other"].entries()) await write(PACKED, ["a", ordinal], Buffer.from(text));
  const packsWith = (text) =>
    number(`SELECT count(*) FROM "${PACKED_IN_SQL}" WHERE instr(value, CAST('${text}' AS BLOB))`);
  await write(PACKED, ["a", 0]);
  assert.deepEqual([packsWith("secret"), packsWith("other")], [0, 1]);
  await write(PACKED, ["a", 1]);
  assert.equal(number(`SELECT count(*) FROM "${PACKED_IN_SQL}"`), 0);
});

test("a truncated pack is read as a single record and does not affect other conversations", async () => {
  const { run, write, read } = open();
  const value = Uint8Array.of(1, 2, 3);
  for (const key of [
    ["a", 0],
    ["b", 0],
  ])
    await write(PACKED, key, value);
  const [{ key, value: whole }] = run(`SELECT * FROM "${PACKED_IN_SQL}"`);
  for (let length = 1; length < whole.length; length += 1) {
    const cut = whole.slice(0, length);
    run(`UPDATE "${PACKED_IN_SQL}" SET value = ? WHERE key = ?`, cut, key);
    assert.deepEqual(read(PACKED, "below", [], 9), [
      [["a", 0], cut],
      [["b", 0], value],
    ]);
  }
});
