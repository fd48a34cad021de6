import assert from "node:assert/strict";
import { test } from "node:test";
import { selectHost } from "./select_host.ts";

test("every option that names a store must be well-formed Unicode", () => {
  for (const option of ["store", "storageName", "name"])
    assert.throws(() => selectHost({ [option]: "ann\ud83d" }), {
      code: "invalid-options",
      message: new RegExp(`\`${option}\` is not well-formed Unicode`),
    });
});
