import assert from "node:assert/strict";
import { test } from "node:test";
import { readFile } from "./checkout.mjs";
import { LIST_FILE, parseRequirements, formatTables } from "./list.mjs";

const LIST = '[Streams]\nAPI-250 = "Started is first."\n["The store"]\nCONV-G02 = "Inspecting writes nothing."';

test("parseRequirements() returns the group, id and text of each requirement", () => {
  assert.deepEqual(parseRequirements(LIST), [
    { group: "Streams", id: "API-250", text: "Started is first." },
    { group: "The store", id: "CONV-G02", text: "Inspecting writes nothing." },
  ]);
});

test("parseRequirements() rejects an empty list, duplicate or malformed ids, and invalid text", () => {
  const lists = [
    "",
    'API-210 = "a"',
    '[a]\nAPI-210 = "a"\n[b]\nAPI-210 = "b"',
    '[a]\nAPI-2 = "a"',
    '[a]\n"API-210..211" = "a"',
    '[a]\nAPI-210 = ""',
    '[a]\nAPI-210 = "a\\nb"',
  ];
  for (const list of lists) assert.throws(() => parseRequirements(list), /must/, list);
});

test("requirements.toml still contains the expected number of requirements", () => {
  const ids = parseRequirements(readFile(LIST_FILE)).map(({ id }) => id);
  assert.deepEqual([ids.filter((id) => id.startsWith("API-")).length, ids.length], [56, 246]);
});

test("formatTables() writes one row per test file and escapes Markdown in test names", () => {
  const claims = [
    { id: "API-250", place: "a.rs:1", test: "it_starts" },
    { id: "API-250", place: "b.mjs:2", test: "a | <b>" },
    { id: "API-250", place: "a.rs:9", test: "again" },
  ];
  const lines = formatTables(parseRequirements(LIST).slice(0, 1), new Map([["API-250", claims]])).split("\n");
  assert.deepEqual(lines.filter(Boolean), [
    "## Streams",
    "| Id | Rule | Tests |",
    "|---|---|---|",
    "| API-250 | Started is first. | `a.rs`: it\\_starts; again |",
    "| | | `b.mjs`: a \\| \\<b\\> |",
  ]);
});
