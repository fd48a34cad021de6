import assert from "node:assert/strict";
import { test } from "node:test";
import { selectHost } from "./select_host.ts";

test("selectHost() rejects a `store`, `storageName` or `name` that is not well-formed Unicode", () => {
  for (const option of ["store", "storageName", "name"])
    assert.throws(() => selectHost({ [option]: "ann\ud83d" }), {
      code: "invalid-options",
      message: new RegExp(`\`${option}\` is not well-formed Unicode`),
    });
});
