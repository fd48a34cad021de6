// Tests that `send` signs exactly the content it was given, or rejects it with the path of the invalid value.

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import vm from "node:vm";
import { reactive } from "@vue/reactivity";
import { encodeContent } from "./encode.ts";
import { parseContent } from "./parse.ts";

const data = (value) => [{ type: "data", value }];
const rejects = (content, message) =>
  assert.throws(
    () => encodeContent(content),
    (error) => {
      assert.deepEqual([error.name, error.code, error.retryable], ["ConclaveError", "content-invalid", false]);
      assert.ok(error.message.includes(message), error.message);
      return true;
    },
  );

describe("encodeContent()", () => {
  const cycle = {};
  cycle.self = cycle;
  for (const [name, value, message] of [
    ["a Map", new Map([["a", 1]]), " is not JSON: an instance of Map"],
    ["a reactive Set", reactive({ tags: new Set([1]) }), ".tags is not JSON: an instance of Set"],
    ["a promise", Promise.resolve(1), " is not JSON: a promise"],
    ["a Uint8Array", [new Uint8Array(2)], "[0] is not JSON: an instance of Uint8Array"],
    ["a Date", { "sent at": new Date(0) }, '["sent at"] is not JSON: an instance of Date'],
    ["an instance of a class", new (class Point {})(), " is not JSON: an instance of Point"],
    ["`__proto__` in a literal", { __proto__: { a: 1 } }, " is not JSON: an object with its own prototype"],
    ["`__proto__` as an own key", JSON.parse('{"__proto__":1}'), ".__proto__ is not allowed"],
    ["`toJSON`", { toJSON: () => 1 }, ".toJSON is not JSON: function"],
    ["a symbol key", { [Symbol()]: 1 }, " has a symbol"],
    ["a sparse array", new Array(2 ** 31), "[0] is not JSON: undefined"],
    ["a named property of an array", "a".match(/a/), ".index is a named property"],
    ["a bigint", 1n, " is not JSON: bigint"],
    ["an integer that has lost precision", JSON.parse('{"order":1917043659912705296}'), ".order is an integer beyond"],
    ["the first unsafe integer", [-(2 ** 53)], "[0] is an integer beyond"],
    ["Infinity", Infinity, " is not JSON: Infinity"],
    ["a lone surrogate in a key", { "\ud800": 1 }, '["\\ud800"] is not well-formed'],
    ["a circular reference", cycle, ".self contains itself"],
    [
      "a getter that throws",
      {
        get a() {
          throw new Error("no");
        },
      },
      ".a cannot be read",
    ],
  ]) {
    test(`encodeContent() rejects ${name} and reports its path`, () =>
      rejects(data(value), `content[0].value${message}`));
  }

  test("encodeContent() rejects content that is not an array of objects", () => {
    rejects(Promise.resolve("hi"), "content is not JSON: a promise");
    rejects({ type: "text", text: "hi" }, "content must be");
    rejects([["text", "hi"]], "content[0] must be");
  });

  test("encodeContent() rejects huge or deeply nested content without traversing all of it", () => {
    rejects(
      data(
        Array(60)
          .fill()
          .reduce((inner) => [inner, inner], 0),
      ),
      "larger than",
    );
    rejects(
      data(
        Array(100_000)
          .fill()
          .reduce((inner) => [inner], 0),
      ),
      "too deeply",
    );
  });

  test("encodeContent() accepts reactive, cross-realm, null-prototype and shared objects", () => {
    const shared = { a: [1, null, "é😀", true] };
    for (const value of [
      reactive(shared),
      vm.runInNewContext("({ a: [{}] })"),
      { __proto__: null, a: 1 },
      [shared, shared],
      [Number.MAX_SAFE_INTEGER, 6.02e23],
    ]) {
      assert.equal(encodeContent(data(value)), JSON.stringify(data(value)));
    }
  });
});

test("encodeContent() rejects deep nesting before it can overflow the stack", () => {
  rejects(data(JSON.parse("[".repeat(200) + "]".repeat(200))), "is nested too deeply");
});

describe("parseContent()", () => {
  const text = { type: "text", text: "hi" };

  test("parseContent() turns a string into a text part, and accepts text and data parts", () => {
    assert.deepEqual(parseContent("hi"), [text]);
    assert.deepEqual(parseContent([text, ...data(null)]), [text, ...data(null)]);
  });

  for (const [name, content] of [
    ["content without parts", []],
    ["a part with an extra field", [{ ...text, note: "never shown" }]],
    ["a text part whose text is a number", [{ type: "text", text: 1 }]],
    ["a data part without a value", [{ type: "data", text: "hi" }]],
    ["a part of an unknown type", [text, { type: "image", value: 1 }]],
  ])
    test(`parseContent() rejects ${name}`, () => {
      assert.throws(() => parseContent(content), { code: "content-invalid" });
    });
});
