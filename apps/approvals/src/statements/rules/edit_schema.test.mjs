// The subset of JSON Schema that an approver's edits are checked against.

import assert from "node:assert/strict";
import { test } from "node:test";
import { AjvJsonSchemaValidator } from "@modelcontextprotocol/server/validators/ajv";
import { compile } from "./edit_schema.ts";

test("schemas accept the same values as in Ajv", () => {
  const simple = [
    {},
    { type: "integer" },
    { type: ["string", "null"] },
    { type: "array" },
    { type: "object" },
    { const: { a: 1 } },
    { enum: [[1], "a", null] },
    { minimum: 1, maximum: 1.5 },
    { minLength: 1, maxLength: 1 },
    { minItems: 1, maxItems: 1 },
    { required: ["a"] },
    { additionalProperties: false },
  ];
  const nested = simple.flatMap((inner) => [
    { items: inner },
    { properties: { a: inner }, additionalProperties: { type: "string" } },
    { anyOf: [inner, { type: "boolean" }] },
  ]);
  const plain = [
    null,
    true,
    0,
    1,
    1.5,
    2,
    "",
    "a",
    "ab",
    "😀",
    [],
    [1],
    [1, 2],
    {},
    { a: 1 },
    { 0: 1 },
    { a: 1, b: "" },
  ];
  const ajv = new AjvJsonSchemaValidator();
  for (const schema of [...simple, ...nested]) {
    const ours = compile(schema);
    const theirs = ajv.getValidator(schema);
    for (const value of plain.flatMap((inner) => [inner, [inner], { a: inner }, { b: inner }])) {
      assert.equal(ours(value, "") === undefined, theirs(value).valid, JSON.stringify({ schema, value }));
    }
  }
});
