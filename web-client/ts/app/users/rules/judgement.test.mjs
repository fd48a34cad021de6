// What a post is, and whether its device counts.

import assert from "node:assert/strict";
import { test } from "node:test";
import { judge } from "./judgement.ts";

const AUTHOR = "agent:laptop";
const DANA = "user:dana";
const TEXT = { type: "text", text: "Ship it?" };
const part = (conclave, fields) => ({ type: "data", value: { conclave, ...fields } });
const device = (state, isAccepted = true) => ({ kind: "device", user: DANA, device: { state, isAccepted } });
const judged = (content, author) => judge({ author: AUTHOR, content }, author);

test("a post is a signal only in the exact form, and otherwise a message", () => {
  for (const [kind, ...content] of [
    ["message", TEXT],
    ["signal", part("hello")],
    ["message", TEXT, part("hello")],
  ])
    assert.deepEqual(judged(content, { kind: "program" }), { kind, from: AUTHOR, device: "ok" });
});

test("a device counts unless it is retired or waits to be accepted", () => {
  for (const [author, from, check] of [
    [device("active"), DANA, "ok"],
    [device("idle"), DANA, "ok"],
    [device("retired"), DANA, "retired"],
    [device("retired", false), DANA, "retired"],
    [device("active", false), DANA, "unaccepted"],
    [{ kind: "device", user: DANA, device: undefined }, DANA, "unaccepted"],
    [{ kind: "cleared", user: DANA }, DANA, "ok"],
    [{ kind: "unknown", asks: false }, AUTHOR, "ok"],
    [{ kind: "unknown", asks: true }, AUTHOR, "unaccepted"],
  ])
    assert.deepEqual(judged([TEXT], author), { kind: "message", from, device: check });
});
