// Tests SubscribeStatic with connect-es: stored envelopes, then new ones, without gaps or duplicates.

import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { Code, connect, expectFailure } from "../support/clients.mjs";
import { Deployment } from "../support/deployment.mjs";
import * as envelopes from "../support/envelopes.mjs";

describe("SubscribeStatic with 16 shards", () => {
  let deployment;
  let client;

  before(async () => {
    deployment = await Deployment.start({ shards: 16 });
    client = connect(deployment.url);
  });
  after(() => deployment?.stop());

  const publish = async (group, text) =>
    (await client.publish.publish({ envelopes: [envelopes.groupMessage(group, text)] })).envelopeMetas[0];

  /** Opens a stream, passes its Started frame to the `started` callback, and yields the envelopes that follow. */
  async function* follow(topics, signal, started) {
    let first = true;
    for await (const { response } of client.subscription.subscribeStatic({ topics }, { signal })) {
      if (first) assert.equal(response.case, "started");
      if (response.case === "started") started?.(response.value);
      if (response.case === "messages") yield* response.value.envelopes;
      first = false;
    }
  }

  /** Reads the next `count` envelopes from `stream` and returns their texts. */
  async function take(stream, count) {
    const texts = [];
    while (texts.length < count) {
      const { value, done } = await stream.next();
      assert.equal(done, false, "the stream ended early");
      texts.push(envelopes.textOf(value));
    }
    return texts;
  }

  // API-260, API-254
  test("SubscribeStatic sends its targets in request order, then stored envelopes, then live ones", async () => {
    const busy = envelopes.groupId();
    const empty = envelopes.groupId();
    await publish(busy, "one");
    const head = await publish(busy, "two");
    const controller = new AbortController();
    let started;
    const topics = [empty, busy].map((group) => ({ topic: envelopes.groupTopic(group) }));
    const stream = follow(topics, controller.signal, (frame) => {
      started = frame;
    });
    assert.deepEqual(await take(stream, 2), ["one", "two"]);
    assert.deepEqual(
      started.targets.map(({ throughSequenceId }) => throughSequenceId),
      [0n, head.cursor.sequenceId],
    );
    assert.ok(started.keepaliveIntervalMs > 0);
    await publish(empty, "three");
    await publish(busy, "four");
    assert.deepEqual((await take(stream, 2)).sort(), ["four", "three"]);
    controller.abort();
  });

  // API-254
  test("SubscribeStatic delivers only the envelopes after the given cursor", async () => {
    const group = envelopes.groupId();
    const first = await publish(group, "before");
    await publish(group, "after");
    const controller = new AbortController();
    const stream = follow([{ topic: envelopes.groupTopic(group), cursor: first.cursor }], controller.signal);
    assert.deepEqual(await take(stream, 1), ["after"]);
    controller.abort();
  });

  // API-254
  test("envelopes published during catch-up are delivered exactly once and in order", async () => {
    const group = envelopes.groupId();
    const texts = Array.from({ length: 60 }, (_, number) => `${number}`);
    for (const text of texts.slice(0, 30)) await publish(group, text);
    const controller = new AbortController();
    const stream = follow([{ topic: envelopes.groupTopic(group) }], controller.signal);
    const received = take(stream, texts.length);
    for (const text of texts.slice(30)) await publish(group, text);
    assert.deepEqual(await received, texts);
    controller.abort();
  });

  // API-260
  test("SubscribeStatic rejects an empty topic list and a duplicate topic", async () => {
    const topic = envelopes.groupTopic(envelopes.groupId());
    const controller = new AbortController();
    const open = (topics) => async () => {
      for await (const _ of follow(topics, controller.signal)) break;
    };
    assert.equal((await expectFailure(open([]))).code, Code.InvalidArgument);
    assert.equal((await expectFailure(open([{ topic }, { topic }]))).code, Code.InvalidArgument);
  });
});
