// Tests that the table for a data part has every field, and that different values do not look the same.

import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { toDisplayParts } from "../rules/content/text.ts";
import { DataFieldReader } from "./data_fields.ts";

const fieldsOf = (value, reader = new DataFieldReader()) =>
  reader.read(toDisplayParts({ body: [{ type: "data", value }] })[0].text);
const nest = (depth) => (depth === 0 ? 1 : [nest(depth - 1)]);

test("objects and lists become nested fields, whatever punctuation their strings contain", () => {
  assert.deepEqual(fieldsOf({ 'a":{': "b,]}\\\n!", list: [-1.5e30, { ok: true }, [], {}], none: null }), [
    ['a":{', "b,]}\\\n!"],
    [
      "list",
      [
        ["1", "-1.5e+30"],
        ["2", [["ok", "true"]]],
        ["3", "(empty list)"],
        ["4", "(empty)"],
      ],
    ],
    ["none", "null"],
  ]);
});

test("a string is quoted only if it could pass for another value", () => {
  for (const text of ["", "400", "-0.5", "false", "null", "(empty)", " a", "a\n", "“400”"])
    assert.deepEqual(fieldsOf({ [text]: text }), [[`“${text}”`, `“${text}”`]]);
  for (const text of ["400 EUR", "2027-01-10", "true story"]) assert.deepEqual(fieldsOf([text]), [["1", text]]);
});

test("a harmless direction mark does not let a string pass for a number", () => {
  assert.deepEqual(fieldsOf({ price: "\u200e400" }), [["price", "“\u200e400”"]]);
});

test("data without fields has no table, so that it cannot pass for the post's text", () => {
  for (const value of ["I accept", 400, true, null, {}, []]) assert.equal(fieldsOf(value), undefined);
});

test("hidden characters stay marked, and two keys that are the same once marked both keep their fields", () => {
  assert.deepEqual(fieldsOf({ "pay\u200b": "\u202e001", "pay⟨U+200B⟩": 2 }), [
    ["pay⟨U+200B⟩", "⟨U+202E⟩001"],
    ["pay⟨U+200B⟩", "2"],
  ]);
});

test("data has no table if it exceeds six levels or 500 fields", () => {
  const values = [nest(6), nest(7), Array(500).fill(0), Array(501).fill(0), Array(251).fill([0])];
  assert.deepEqual(
    values.map((value) => fieldsOf(value) !== undefined),
    [true, false, true, false, false],
  );
});

test("the parts of one post share the 500 fields, and a part without a table uses none", () => {
  const reader = new DataFieldReader();
  assert.deepEqual(
    [300, 201, 200, 1].map((length) => fieldsOf(Array(length).fill(0), reader)?.length),
    [300, undefined, 200, undefined],
  );
});

test("a table has as many fields as its data", () => {
  const sum = (counts) => counts.reduce((total, count) => total + count + 1, 0);
  const countData = (value) =>
    value !== null && typeof value === "object" ? sum(Object.values(value).map(countData)) : 0;
  const countTable = (value) => (typeof value === "string" ? 0 : sum(value.map(([, inner]) => countTable(inner))));
  fc.assert(
    fc.property(fc.jsonValue({ maxDepth: 3, stringUnit: "binary" }), (value) => {
      const data = { value };
      fc.pre(countData(data) <= 500);
      assert.equal(countTable(fieldsOf(data)), countData(data));
    }),
  );
});
