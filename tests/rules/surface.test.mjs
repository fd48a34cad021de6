// Keeps the package's surface small. `npm run api:check` makes sure that web-client/client.api.md is that of the build.
import assert from "node:assert/strict";
import fs from "node:fs";
import { test } from "node:test";

const read = (file) => fs.readFileSync(new URL(`../../web-client/${file}`, import.meta.url), "utf8");

test("the package has at most 8 entry points", () => {
  const entries = Object.keys(JSON.parse(read("package.json")).exports).filter((name) => !name.endsWith(".wasm"));
  assert.ok(entries.length <= 8, entries.join(" "));
});

test("the main entry has at most 90 names, types included", () => {
  const [, list] = /namespace client_entry \{\s*export \{([^}]*)\}/.exec(read("client.api.md"));
  const names = list.split(",").map((name) => name.trim());
  assert.ok(names.includes("Endpoint") && names.includes("OpenOptions"), "the report lists values and types");
  assert.ok(names.length <= 90, `it has ${names.length}`);
});
