// A stranger must not cause lookups with cards that it has made up. The endpoint here is a stand-in without a network.

import assert from "node:assert/strict";
import { test } from "node:test";
import { checkAuthored } from "./statements.ts";
import { ask, registry, shop } from "../../../../tests/support/receipts.mjs";

test("a card under an unknown key causes a lookup only if it names the post's author", async () => {
  const lookups = [];
  const endpoint = {
    registryKey: async () => registry.key,
    signatures: { isSigned: () => false },
    isRegistered: async (agent) => void lookups.push(agent),
  };
  for (const author of ["agent:liar", shop.address])
    assert.equal(await checkAuthored(endpoint, ask(), author), undefined);
  assert.deepEqual(lookups, [shop.address]);
});
