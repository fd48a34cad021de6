// Tests that evicting idle objects changes no stored or delivered data, and that streams continue.

import assert from "node:assert/strict";
import { once } from "node:events";
import { after, before, describe, test } from "node:test";
import { connect } from "../support/clients.mjs";
import { temporaryFolder } from "../support/deployment.mjs";
import { SCRIPT, emulatorUrl, startEmulator } from "../support/emulator.mjs";
import * as envelopes from "../support/envelopes.mjs";
import { AS_OPERATOR, OPERATOR } from "../support/operator.mjs";
import { frame, headFrame, parse } from "../support/raw_http.mjs";
import { TRANSPORTS } from "../support/subscriber.mjs";
import { until } from "../support/until.mjs";
import { decode, encode } from "../support/wire.mjs";

const SHARDS = 4;

describe("Durable Object eviction", () => {
  let state;
  let runtime;
  let client;
  let url;

  before(async () => {
    state = temporaryFolder();
    const variables = { ...OPERATOR, CONCLAVE_IDENTIFIER: "eviction", CONCLAVE_SHARDS: String(SHARDS) };
    runtime = startEmulator({ state: state.path, variables });
    url = await emulatorUrl(runtime);
    client = connect(url);
  });
  after(async () => {
    await runtime?.dispose();
    state?.remove();
  });

  const publish = async (group, text) =>
    (await client.publish.publish({ envelopes: [envelopes.groupMessage(group, text)] })).envelopeMetas[0];
  /** Evicts the shards and the Sequencer, and returns how many of them were running. */
  const evictAll = async (webSockets) => {
    const shards = Array.from({ length: SHARDS }, (_, index) => ["ConclaveShard", `shard-${index}`]);
    let evicted = 0;
    for (const [className, name] of [...shards, ["ConclaveSequencer", "sequencer"]]) {
      try {
        await runtime.unsafeEvictDurableObject(SCRIPT, className, { name, webSockets });
        evicted += 1;
      } catch (error) {
        assert.match(error.message, /not currently running/);
      }
    }
    return evicted;
  };

  // API-202, API-222, API-288, API-289, API-291
  test("evicting objects between publishes preserves ordering, deduplication and the Router id", async () => {
    const group = envelopes.groupId();
    const stored = [];
    let boundary = 0n;
    const { routerInstanceId } = await client.router.getInstance({});
    for (let round = 0; round < 3; round += 1) {
      stored.push(await publish(group, `${round}`), await publish(envelopes.groupId(), `${round}`));
      assert.ok((await evictAll("close")) >= 2, "a shard and the Sequencer");
      assert.deepEqual(await publish(group, `${round}`), stored.at(-2));
      const status = await client.operator.getStatus({}, AS_OPERATOR);
      assert.equal(status.routerInstanceId, routerInstanceId);
      assert.ok(status.closedAllocationBoundary >= boundary);
      boundary = status.closedAllocationBoundary;
    }
    const ids = stored.map(({ cursor }) => cursor.sequenceId);
    assert.deepEqual(
      ids,
      ids.toSorted((one, other) => (one < other ? -1 : 1)),
    );
    const page = await client.query.query({ queries: [{ topic: envelopes.groupTopic(group) }] });
    assert.deepEqual(
      page.envelopes.map(({ meta }) => meta),
      stored.filter((_, at) => at % 2 === 0),
    );
  });

  // API-254
  test("a stream neither skips nor repeats envelopes when its shards hibernate", async () => {
    const groups = Array.from({ length: 8 }, envelopes.groupId);
    const leaving = new AbortController();
    const topics = groups.map((group) => ({ topic: envelopes.groupTopic(group) }));
    const stream = client.subscription.subscribeStatic({ topics }, { signal: leaving.signal })[Symbol.asyncIterator]();
    assert.equal((await stream.next()).value.response.case, "started");
    const expected = [];
    const received = [];
    for (let round = 0; round < 3; round += 1) {
      for (const group of groups) {
        await publish(group, `${round}`);
        expected.push(`${Buffer.from(group).toString("hex")} ${round}`);
      }
      while (received.length < expected.length) {
        const { response } = (await stream.next()).value;
        if (response.case !== "messages") continue;
        for (const envelope of response.value.envelopes) {
          const topic = Buffer.from(envelope.meta.topic.topic.slice(1)).toString("hex");
          received.push(`${topic} ${envelopes.textOf(envelope)}`);
        }
      }
      assert.ok((await evictAll("hibernate")) >= 2, "a shard and the Sequencer");
    }
    leaving.abort();
    assert.deepEqual(received.toSorted(), expected.toSorted());
  });

  // API-222, API-254
  test("publishing over an endpoint's WebSocket still works after the shards hibernate", async (t) => {
    const path = "/xmtp.backend.v1.SubscriptionService/Subscribe";
    const socket = new WebSocket(url.replace("http", "ws") + path, ["conclave.calls"]);
    t.after(() => socket.close());
    const answers = [];
    const frames = [];
    socket.binaryType = "arraybuffer";
    socket.onmessage = ({ data }) => {
      const bytes = Buffer.from(data);
      if (bytes[0] === 0x40) answers.push(bytes.subarray(5 + bytes.readUInt32BE(1)));
      else frames.push(decode("xmtp.backend.v1.SubscribeResponse", bytes.subarray(5)).response);
    };
    const framed = (type, value) => frame(Buffer.from(encode(`xmtp.backend.v1.${type}`, value)));
    const group = envelopes.groupId();
    await once(socket, "open");
    socket.send(headFrame({}));
    const value = { id: 1n, adds: [{ topic: envelopes.groupTopic(group) }] };
    socket.send(framed("SubscribeRequest", { request: { case: "update", value } }));
    await until("the update", () => frames.some((response) => response.case === "applied"));
    for (const id of [1, 2, 3]) {
      await evictAll("hibernate");
      const request = framed("PublishRequest", { envelopes: [envelopes.groupMessage(group, `${id}`)] });
      socket.send(Buffer.concat([headFrame({ id, path: "/xmtp.backend.v1.PublishService/Publish" }), request]));
      const [response] = parse(await until("the answer", () => answers[id])).messages;
      assert.deepEqual(decode("xmtp.backend.v1.PublishResponse", new Uint8Array(response)).envelopeMetas, [
        await publish(group, `${id}`),
      ]);
      const delivered = () => frames.flatMap((one) => one.value.envelopes ?? []).map(envelopes.textOf);
      await until("the envelope", () => delivered().length >= id);
      assert.deepEqual(delivered(), ["1", "2", "3"].slice(0, id));
    }
  });

  // API-252, API-254
  test("a Subscribe stream keeps all its topics when shards hibernate between updates", async () => {
    const stream = await TRANSPORTS["a WebSocket"].open(url);
    assert.equal((await stream.next()).case, "started");
    const groups = [];
    const expected = [];
    const received = [];
    for (let round = 1; round <= 4; round += 1) {
      const fresh = Array.from({ length: 2 * SHARDS }, envelopes.groupId);
      stream.update(
        round,
        fresh.map((group) => ({ topic: envelopes.groupTopic(group) })),
      );
      assert.equal((await stream.next()).value.id, BigInt(round));
      groups.push(...fresh);
      await evictAll("hibernate");
      for (const [at, group] of groups.entries()) {
        await publish(group, `${at} ${round}`);
        expected.push(`${at} ${round}`);
      }
      while (received.length < expected.length) {
        received.push(...(await stream.next()).value.envelopes.map(envelopes.textOf));
      }
      await evictAll("hibernate");
    }
    stream.leave();
    assert.deepEqual(received.toSorted(), expected.toSorted());
  });
});
