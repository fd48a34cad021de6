// Tests which versions of the stored values a release accepts, and how it migrates them. The tests append two fake
// migrations to this release's list.

import assert from "node:assert/strict";
import { test } from "node:test";
import { currentValuesVersion, VALUE_MIGRATIONS, VALUES_BASELINE } from "../rules/key_value_migrations.ts";
import { MemoryDatabase } from "../hosts/memory_database.ts";
import { TABLE, ValueRowStore } from "./key_value_row_store.ts";
import { isCurrent, migrateValues, readValuesVersion, findVersionRejection } from "./key_value_schema_version.ts";

const ALWAYS = { condition: { kind: "always" } };
const RELEASED = currentValuesVersion();
VALUE_MIGRATIONS.push(
  { prefix: "old/", writesFor: (key, text) => [[key, `${text}!`]] },
  {
    prefix: "old/",
    writesFor: (key, text) => [
      [key, undefined],
      [key.replace("old", "renamed"), text],
    ],
  },
);

const versionOf = (database) => readValuesVersion({ existing: async () => database }, "store");

function storeOf(version) {
  const row = [TABLE, ["note-version"], Buffer.from(JSON.stringify({ version }))];
  return new MemoryDatabase().upgrade(1, [TABLE], version === undefined ? [] : [row]);
}

/**
 * Runs the migrations as opening a store would, simulating a crash just before commit number `fatalCommit`. Returns the
 * number of commits.
 */
async function migrate(database, fatalCommit) {
  let commits = 0;
  const transact = async (isWrite, ...rest) => {
    if (isWrite && ++commits === fatalCommit) throw new Error("planted");
    return database.transact(isWrite, ...rest);
  };
  await migrateValues(new ValueRowStore({ transact }), await versionOf(database), new AbortController().signal);
  return commits;
}

test("a store opens if its version is supported, and needs migration unless that version is current", () => {
  for (const [stored, code, isReadable] of [
    [undefined, undefined, false],
    [{ version: VALUES_BASELINE - 1 }, "pre-reset", false],
    [{ version: VALUES_BASELINE, after: "a" }, "pre-reset", false],
    [{ version: VALUES_BASELINE }, undefined, false],
    [{ version: RELEASED + 2, after: "a" }, undefined, false],
    [{ version: RELEASED + 2 }, undefined, true],
    [{ version: RELEASED + 3, after: "a" }, "newer-schema", false],
  ])
    assert.deepEqual(
      [findVersionRejection(stored)?.code, isCurrent(stored)],
      [code, isReadable],
      JSON.stringify(stored),
    );
});

test("a new store gets the current version in one commit, and reopening it writes nothing", async () => {
  const database = storeOf(undefined);
  assert.deepEqual([await migrate(database), await migrate(database)], [1, 0]);
  assert.equal((await versionOf(database)).version, RELEASED + 2);
});

test("migrations rewrite each value once and keep the byte count correct, whichever commit fails", async () => {
  const numbers = Array.from({ length: 100 }, (_, at) => 100 + at);
  const expected = [["old", '"kept"'], ...numbers.map((number) => [`renamed/${number}`, `"${number}!"`])];
  const bytes = expected.flat().join("").length;
  // The stored format version is bumped in the same commit as the first page of migrated values, so that an older
  // release never reads a migrated value.
  for (const [fatalCommit, version, after] of [
    [1, RELEASED, undefined],
    [2, RELEASED + 1, "old/163"],
    [3, RELEASED + 1, undefined],
    [4, RELEASED + 2, "old/163"],
  ]) {
    const database = storeOf(RELEASED);
    const rows = new ValueRowStore(database);
    await rows.write({ key: "old", json: '"kept"' }, ALWAYS);
    for (const number of numbers) await rows.write({ key: `old/${number}`, json: `"${number}"` }, ALWAYS);
    await assert.rejects(migrate(database, fatalCommit), /planted/);
    assert.deepEqual(await versionOf(database), { version, after });
    assert.equal(await migrate(database), 5 - fatalCommit);

    for (const [key, json] of expected) assert.equal(await rows.read(key), json);
    const writeWithin = (bytesMax) => new ValueRowStore(database, { bytesMax }).write({ key: "a", json: "1" }, ALWAYS);
    await assert.rejects(writeWithin(bytes + 1), { code: "quota-exceeded" });
    await writeWithin(bytes + 2);
  }
});
