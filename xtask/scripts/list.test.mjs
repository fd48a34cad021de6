import assert from "node:assert/strict";
import { test } from "node:test";
import { differences, listedIn } from "./list.mjs";

const LISTED = ["API-210", "API-211", "API-250", "CONV-A01"];

test("a list has ids and ranges", () => {
  assert.deepEqual(listedIn('held = ["API-250", "API-210..211", "CONV-A01"]'), LISTED);
});

test("an id that stands twice, or is none, is refused", () => {
  for (const text of ['held = ["API-210", "API-210"]', 'held = ["API-2"]', "held = []", "x = 1", "held = 1"])
    assert.throws(() => listedIn(text), /stands twice|list of ids/, text);
});

test("a table that has other ids differs", () => {
  assert.deepEqual(differences(LISTED, "API-", "id\ttitle\nAPI-210\ta\nAPI-211\tb\nAPI-250\tas API-299\n"), []);
  assert.deepEqual(differences(LISTED, "API-", "API-210\nAPI-211\nAPI-299\n"), [
    "API-299 is not listed",
    "API-250 is listed and does not exist",
  ]);
});
