// Tests the errors of the minified package.

import assert from "node:assert/strict";
import { test } from "node:test";
import { inspect } from "node:util";
import { Endpoint } from "../../target/client-package/dist/index.js";

test("Node prints an error under the name of its class", async () => {
  const error = await Endpoint.open(null).catch((thrown) => thrown);
  assert.match(inspect(error), /^ConclaveError: /);
});
