// Tests that a request to erase a user, which cannot be undone, is parsed strictly.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parseEraseRequest } from "./erasure.ts";

const user = "user:dana";
const devices = (length) => Array(length).fill(`agent:u-${"a".repeat(26)}`);
const parse = (body) => parseEraseRequest(new TextEncoder().encode(JSON.stringify(body)).buffer);

test("an erase request can name up to 32 devices", () => {
  assert.deepEqual(parse({ user, devices: devices(32) }), { user, devices: devices(32) });
  assert.throws(() => parse({ user, devices: devices(33) }), /at most 32 `devices`/);
});

for (const [problem, body, message] of [
  ["is not an object", null, /not a JSON object/],
  ["names no user", {}, /`user` must be/],
  ["names an agent as the user", { user: "agent:dana" }, /`user` must be/],
  ["has one device instead of a list", { user, devices: devices(1)[0] }, /`devices` must be/],
  ["lists an agent that is not a device", { user, devices: ["agent:shop"] }, /`devices` must be/],
])
  test(`an erase request is rejected if it ${problem}`, () => {
    assert.throws(() => parse(body), message);
  });
