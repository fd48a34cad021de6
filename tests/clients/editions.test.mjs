// Tests both editions of the wire protocol and the timestamps of publishes, using `Backend` against the real runtime.

import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { Backend, expectFailure, toClientEnvelope, post, topics } from "../support/backend_client.mjs";
import { Deployment } from "../support/deployment.mjs";
import { groupId } from "../support/envelopes.mjs";
import { sealedEntry, signedMessage, topicKey } from "../support/signed_groups.mjs";

describe("a deployment with the default settings", () => {
  let deployment;
  let backend;
  before(async () => {
    deployment = await Deployment.start({ shards: 2 });
    backend = await Backend.connect({ url: deployment.url });
  });
  after(async () => {
    backend?.close();
    await deployment?.stop();
  });

  test("one publish can mix both protocol editions, and each envelope is read back unchanged", async () => {
    const group = topicKey();
    const log = topicKey();
    const plain = groupId();
    const sent = [
      toClientEnvelope(signedMessage(group, "signed")),
      toClientEnvelope(sealedEntry(log)),
      post(plain, "plain"),
    ];
    const named = [topics.groupMessages(group.id), topics.commitLog(log.id), topics.groupMessages(plain)];
    assert.deepEqual(sent.map(topics.of), named);
    const metas = await backend.publish(sent);
    assert.equal(metas[1].expiryNs, 0n);
    const expected = new Map(named.map((topic, at) => [topic, { meta: metas[at], envelope: sent[at] }]));
    const byTopic = (stored) => new Map(stored.map(({ meta, envelope }) => [meta.topic, { meta, envelope }]));
    assert.deepEqual(byTopic(await Array.fromAsync(backend.query(named))), expected);
    assert.deepEqual(await backend.newest(named), expected);
    const streamed = [];
    for await (const stored of backend.subscribe(named)) if (streamed.push(stored) === named.length) break;
    assert.deepEqual(byTopic(streamed), expected);
  });

  test("publish() reports distinct reasons for a forged signature and a missing one", async () => {
    const group = topicKey();
    const forged = toClientEnvelope(signedMessage({ ...topicKey(), id: group.id }, "forged"));
    for (const [bad, reason] of [
      [forged, "invalid-signature"],
      [post(group.id, "unsigned"), "malformed-payload"],
    ]) {
      const error = await expectFailure(() => backend.publish([toClientEnvelope(signedMessage(group, "good")), bad]));
      assert.deepEqual([error.isRejected, error.index, error.reason], [true, 1, reason]);
    }
    assert.equal((await backend.newest(topics.groupMessages(group.id))).size, 0);
  });

  // API-211, API-290
  test("the signature is dropped from a message with a 16-byte group id, and settle() still finds it", async () => {
    const plain = post(groupId(), "plain");
    const signed = { ...plain, signature: new Uint8Array(64).fill(7) };
    const [meta] = await backend.publish([signed]);
    assert.deepEqual(await backend.publish([plain]), [meta]);
    assert.deepEqual(await backend.settle([signed]), [{ outcome: "stored", meta }]);
  });

  test("concurrent publishes get distinct timestamps in sequence id order", async () => {
    const group = groupId();
    await Promise.all(Array.from({ length: 100 }, (_, number) => backend.publish([post(group, `${number}`)])));
    const times = (await Array.fromAsync(backend.query(topics.groupMessages(group)))).map(({ meta }) => meta.serverNs);
    assert.equal(times.length, 100);
    assert.deepEqual(
      times.filter((time, at) => at > 0 && time <= times[at - 1]),
      [],
    );
  });
});

test("a deployment with CONCLAVE_SIGNED_GROUPS=false rejects signed messages and sealed entries", async (t) => {
  const deployment = await Deployment.start({ shards: 1, variables: { CONCLAVE_SIGNED_GROUPS: "false" } });
  t.after(() => deployment.stop());
  const backend = await Backend.connect({ url: deployment.url });
  const key = topicKey();
  for (const envelope of [signedMessage(key, "signed"), sealedEntry(key)]) {
    assert.equal(
      (await expectFailure(() => backend.publish([toClientEnvelope(envelope)]))).reason,
      "malformed-payload",
    );
  }
  assert.equal((await expectFailure(() => backend.newest(topics.groupMessages(key.id)))).code, "invalid-argument");
  await backend.publish([post(groupId(), "plain")]);
});
