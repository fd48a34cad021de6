// Tests that JSON text is reported if parsing it would change the value that gets signed.

import assert from "node:assert/strict";
import { test } from "node:test";
import { jsonDifferences } from "./json_differences.ts";

const differences = (json) => Array.from(jsonDifferences(json), ({ path, problem }) => `${path.join(".")} ${problem}`);

test("a duplicate key is reported with its path, even if it is escaped differently", () => {
  assert.deepEqual(differences('{"items":[{},{"price":1,"pr\\u0069ce":100}]}'), ["items.1.price occurs twice"]);
});

test("a key may also occur in another object, or as a value", () => {
  assert.deepEqual(differences('{"a":{"b":"b"},"b":["a","a"],"c":"a"}'), []);
});

test("a `__proto__` key is reported", () => {
  assert.deepEqual(differences('{"__proto__":1}'), ["__proto__ is not allowed as a key"]);
});

test("a number that parsing would round is reported", () => {
  for (const [number, parsed] of [
    ["9007199254740993", "9007199254740992"],
    ["1e400", "Infinity"],
    ["1e-400", "0"],
  ])
    assert.deepEqual(differences(`[0,${number}]`), [`1 would become ${parsed}: send this number as a string`]);
});

test("a number that parsing only spells differently is not reported", () => {
  assert.deepEqual(differences("[1.50,15E-1,1e3,0.00,-0,0e9]"), []);
});
