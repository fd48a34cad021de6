// Checks the JavaScript implementation of private topics, which the attack tests use, against the engine's test
// vectors.

import assert from "node:assert/strict";
import { test } from "node:test";
import { conversationId, deriveSecret, sha256, topicKeys } from "../support/private_topics.mjs";

const SEED_OF_A = Buffer.from("4ccd089b28ff96da9db6c346ec114e0f5b8a319f35aba624da8cf6ed4fb8a6fb", "hex");
const KEY_OF_B = Buffer.from("_FHNjmIYoaONpH7QAjDwWAgW7RO6MwOsXeuRFUiQgCU", "base64url");
const VECTORS = [
  {
    ids: [1, 2],
    secret: "e8b71864835caa93338fc12417d881b08b4c30ffef31e3038cdcdfddb83024af",
    group: "9cdffad39e16ca1fbf8130fc739019cb",
    frameHash: "a5d98302aa43fe109a5dcba7e26bece8db7f2215b1c0cb11db048ce8c67b670f",
  },
  {
    ids: [1, 2, 3],
    secret: "86a094205cccdb09cddc4e4eb0fe3e384720d078ff2df743ee275a030f4baad9",
    group: "75a7c2c44ef579038d5a459f134466e2",
    frameHash: "6738f6b4036c49c4baf246a0e5d1e476df7f93acb0da60681eb3685174c0f250",
  },
];

for (const { ids, ...expected } of VECTORS) {
  test(`the secret, topic and frame for ${ids.length} members match the test vectors`, () => {
    const secret = deriveSecret(
      SEED_OF_A,
      KEY_OF_B,
      conversationId(ids.map((byte) => ({ idBytes: Buffer.alloc(16, byte) }))),
    );
    // The test vectors derive the keys with an empty id. The browser tests cover a non-empty id by decrypting a real
    // endpoint's frame.
    const { group, seal } = topicKeys(secret, "");
    const frameHash = sha256(seal(Buffer.from("{}"))).toString("hex");
    assert.deepEqual({ secret: secret.toString("hex"), group: group.toString("hex"), frameHash }, expected);
  });
}
