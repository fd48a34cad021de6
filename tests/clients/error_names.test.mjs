// Tests that errors keep their class names in the minified package.

import assert from "node:assert/strict";
import { test } from "node:test";
import { inspect } from "node:util";
import { Endpoint } from "../../target/client-package/dist/index.js";

test("Node prints a ConclaveError with its class name", async () => {
  const error = await Endpoint.open(null).catch((thrown) => thrown);
  assert.match(inspect(error), /^ConclaveError: /);
});
