// Checks the JavaScript implementation of private topics, which the attack tests use, against the engine's vectors.

import assert from "node:assert/strict";
import { test } from "node:test";
import { conversationId, secretOf, sha256, topicKeys } from "../support/private_topics.mjs";

const SEED_OF_A = Buffer.from("4ccd089b28ff96da9db6c346ec114e0f5b8a319f35aba624da8cf6ed4fb8a6fb", "hex");
const KEY_OF_B = Buffer.from("_FHNjmIYoaONpH7QAjDwWAgW7RO6MwOsXeuRFUiQgCU", "base64url");
const VECTORS = [
  {
    ids: [1, 2],
    secret: "6c2b9f6d6531d77860649029cb7d6571e7e4cb2cad2156260030d4832e765f6f",
    group: "5660136cc2e5dd7b04a923fe6794adbd",
    frameHash: "5efb618e0c38012083f988b00ea7f755f8e4837bea8b8d199e7ea9942245c620",
  },
  {
    ids: [1, 2, 3],
    secret: "75f971d7f9a09eecd132ce63f8d8463138ef2532d26c226b185d3865f682fdbf",
    group: "0f5c9820febd69a7797eb9229a6e5a45",
    frameHash: "98053afab9d0ef08b5be53c2e6ede023b481a3d896d5b7162802542836185982",
  },
];

for (const { ids, ...expected } of VECTORS) {
  test(`the secret, topic and frame of ${ids.length} members match their vectors`, () => {
    const secret = secretOf(
      SEED_OF_A,
      KEY_OF_B,
      conversationId(ids.map((byte) => ({ idBytes: Buffer.alloc(16, byte) }))),
    );
    // The vectors expand the keys with an empty id. The browser tests open a real endpoint's frame, which covers the id.
    const { group, seal } = topicKeys(secret, "");
    const frameHash = sha256(seal(Buffer.from("{}"))).toString("hex");
    assert.deepEqual({ secret: secret.toString("hex"), group: group.toString("hex"), frameHash }, expected);
  });
}
