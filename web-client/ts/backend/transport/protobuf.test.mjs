// Checks that the committed wire types match the .proto files.

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { isDeepStrictEqual } from "node:util";
import { FOLDER, generate } from "../../../tools/wire_types.mjs";

test("the committed protobuf code matches the generator's output", () => {
  const names = fs.globSync("**/*.ts", { cwd: FOLDER });
  const committed = new Map(names.map((name) => [name, fs.readFileSync(path.join(FOLDER, name), "utf8")]));
  assert.ok(
    isDeepStrictEqual(committed, generate()),
    "a .proto file or the generator changed: run `cargo xtask proto`",
  );
});
