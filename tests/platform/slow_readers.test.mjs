// Tests clients that stop reading while others continue, and a stream with many topics.

import assert from "node:assert/strict";
import { once } from "node:events";
import { after, before, describe, test } from "node:test";
import { connect } from "../support/clients.mjs";
import { Deployment } from "../support/deployment.mjs";
import * as envelopes from "../support/envelopes.mjs";
import { PUBLISH, startRequest, encodeBody, call, randomVariant } from "../support/flood.mjs";
import { grpcStatus, request } from "../support/raw_http.mjs";
import { NonReadingSocket, TRANSPORTS } from "../support/subscriber.mjs";
import { until } from "../support/until.mjs";

const RESOURCE_EXHAUSTED = 8;
/**
 * The maximum number of large envelopes that a test publishes to stall a stream. A stream passes through two
 * connections, and Linux can grow the buffers of each to 36 MB. Most runs need far fewer envelopes.
 */
const BIG_ENVELOPES_MAX = 120;
const BIG_BYTES = 1_000_000;
const SUBSCRIBE_STATIC = "/xmtp.backend.v1.SubscriptionService/SubscribeStatic";
const TOPICS = 1_000;

const body = TRANSPORTS["an open request body"];
const socket = TRANSPORTS["a WebSocket"];

describe("stream readers", () => {
  let deployment;
  let client;
  before(async () => {
    deployment = await Deployment.start({
      shards: 1,
      testBuild: true,
      variables: { CONCLAVE_RATE_TRANSFER: "unlimited", CONCLAVE_BUDGET_MIB: 4_096 },
    });
    client = connect(deployment.url);
  });
  after(() => deployment?.stop());

  const publish = (group, text) => client.publish.publish({ envelopes: [envelopes.groupMessage(group, text)] });
  const sockets = async () => Number((await request(deployment.url, "/fail/shard/sockets", { method: "GET" })).body);

  // API-254, API-281
  test("streams that stop reading are closed, while active readers receive every envelope", async () => {
    const group = envelopes.groupId();
    const adds = [{ topic: envelopes.groupTopic(group) }];
    const fast = await Promise.all([body.open(deployment.url), socket.open(deployment.url)]);
    const slow = await body.open(deployment.url);
    const deaf = await NonReadingSocket.open(deployment.url);
    for (const stream of fast) stream.update(1, adds);
    deaf.send({ case: "update", value: { id: 1n, adds, removes: [] } });
    slow.update(1, adds);
    for (const stream of [...fast, slow]) {
      assert.equal((await stream.next()).case, "started");
      assert.equal((await stream.next()).case, "applied");
    }
    slow.response.pause();
    await until("four streams", async () => (await sockets()) === 4);
    const seen = fast.map(async (stream) => {
      const received = [];
      while (received.at(-1) !== "last") {
        const frame = await stream.next();
        assert.equal(frame?.case, "messages", JSON.stringify(stream.ended));
        received.push(...frame.value.envelopes.map((envelope) => envelopes.textOf(envelope).split(" ")[0]));
      }
      return received;
    });
    const text = "x".repeat(BIG_BYTES);
    const sent = [];
    while ((await sockets()) > 2) {
      assert.ok(sent.length < BIG_ENVELOPES_MAX, "the slow streams keep their shard");
      sent.push(String(sent.length));
      await publish(group, `${sent.at(-1)} ${text}`);
    }
    sent.push("last");
    await publish(group, "last");
    assert.deepEqual(await Promise.all(seen), [sent, sent]);
    slow.response.resume();
    while (await slow.next()) continue;
    assert.equal(slow.ended.status, RESOURCE_EXHAUSTED);
    assert.equal(await deaf.read(), RESOURCE_EXHAUSTED);
    for (const stream of [...fast, deaf]) stream.leave();
  });

  // API-281
  test("stalled streams are evicted so that a call from the same address has enough memory", async (t) => {
    const { url } = deployment;
    const group = envelopes.groupId();
    const subscribe = encodeBody("SubscribeStaticRequest", { topics: [{ topic: envelopes.groupTopic(group) }] });
    const open = () => once(startRequest({ url }, SUBSCRIBE_STATIC, subscribe.length).end(subscribe), "response");
    const responses = (await Promise.all([open(), open(), open()])).flat();
    const large = envelopes.groupMessageOfSize(BIG_BYTES, group);
    const publishMany = (length, to) =>
      call(
        { url },
        PUBLISH,
        encodeBody("PublishRequest", { envelopes: Array.from({ length }, () => randomVariant(large, to)) }),
      );
    // Grow the streams' backlogs in small steps. Regardless of how much the network buffers, the backlogs eventually
    // occupy memory that a large call needs.
    const elsewhere = envelopes.groupId();
    for (let number = 0; (await sockets()) > 0; number += 2) {
      assert.ok(number < BIG_ENVELOPES_MAX, "the streams keep their shard");
      assert.deepEqual([await publishMany(2, group), await publishMany(4, elsewhere)], ["ok", "ok"]);
    }
    const endingOf = (response) =>
      response.toArray().then(
        (chunks) => grpcStatus({ headers: response.headers, body: Buffer.concat(chunks) }),
        () => "cut",
      );
    // A stream that is still receiving frames may evict another stream's half-sent frame, which cuts that stream off.
    // The last stream still receives its status.
    const endings = new Set(await Promise.all(responses.map(endingOf)));
    t.diagnostic([...endings].join());
    endings.delete("cut");
    assert.deepEqual([...endings], [RESOURCE_EXHAUSTED]);
  });

  // API-252, API-254
  test(`a stream subscribed to ${TOPICS} topics receives messages published on any of them`, async () => {
    const groups = Array.from({ length: TOPICS }, envelopes.groupId);
    const stream = await socket.open(deployment.url);
    assert.equal((await stream.next()).case, "started");
    const adds = groups.map((group) => ({ topic: envelopes.groupTopic(group) }));
    stream.update(1, adds.slice(0, TOPICS / 2));
    stream.update(2, adds.slice(TOPICS / 2));
    for (const id of [1n, 2n]) {
      const { value } = await stream.next();
      assert.deepEqual([value.id, value.addedTargets.length], [id, TOPICS / 2]);
    }
    const texts = Array.from({ length: 40 }, (_, number) => `${number}`);
    for (const text of texts) await publish(groups[(Number(text) * 677) % TOPICS], text);
    const seen = [];
    while (seen.length < texts.length) seen.push(...(await stream.next()).value.envelopes.map(envelopes.textOf));
    assert.deepEqual(seen, texts);
    stream.leave();
  });
});
