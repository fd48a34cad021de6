// Tests the subscriptions of the `Backend` client in Node, and the statistics and credentials that they share with
// unary calls.

import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { Backend, ConclaveError, expectFailure, post, textOf, topics } from "../support/backend_client.mjs";
import { Deployment } from "../support/deployment.mjs";
import { messageResponse, FetchInterceptor } from "../support/fetch_interceptor.mjs";
import * as envelopes from "../support/envelopes.mjs";
import { until } from "../support/until.mjs";

const CALLS_NONE = {
  publish: 0,
  query: 0,
  queryNewest: 0,
  subscribe: 0,
  subscribeStatic: 0,
  getInboxIds: 0,
  verifySmartContractWalletSignatures: 0,
};

/** Reads the next `count` envelopes from a subscription and returns their texts. */
async function texts(subscription, count) {
  const read = [];
  while (read.length < count) read.push(textOf((await subscription.next()).value));
  return read;
}

let deployment;
before(async () => {
  deployment = await Deployment.start({ shards: 4 });
});
after(() => deployment?.stop());

/** The transports that a subscription can use. */
const WAYS = {
  "over a WebSocket": () => () => undefined,
  "over a streaming HTTP response when WebSockets are blocked": () => {
    const { WebSocket } = globalThis;
    globalThis.WebSocket = class extends EventTarget {
      static OPEN = 1;
      static CONNECTING = 0;
      readyState = 0;
      constructor() {
        super();
        setImmediate(() => this.dispatchEvent(Object.assign(new Event("close"), { code: 1006 })));
      }
      close() {}
    };
    return () => {
      globalThis.WebSocket = WebSocket;
    };
  },
};

for (const [way, take] of Object.entries(WAYS)) {
  describe(`a subscription ${way}`, () => {
    let backend;
    let restore;
    before(async () => {
      restore = take();
      backend = await Backend.connect({ url: deployment.url });
    });
    after(() => {
      restore?.();
      backend?.close();
    });
    const publish = (group, text) => backend.publish([post(group, text)]);

    test("a subscription yields stored envelopes, resolves caughtUp(), then yields new envelopes", async () => {
      const group = envelopes.groupId();
      for (const text of ["one", "two"]) await publish(group, text);
      const subscription = backend.subscribe([topics.groupMessages(group), topics.commitLog(group)]);
      let isCaughtUp = false;
      const caughtUp = subscription.caughtUp().then(() => {
        isCaughtUp = true;
      });
      assert.deepEqual(await texts(subscription, 1), ["one"]);
      assert.equal(isCaughtUp, false);
      assert.deepEqual(await texts(subscription, 1), ["two"]);
      await caughtUp;
      const waiting = [subscription.next(), subscription.next()];
      await publish(group, "three");
      await publish(group, "four");
      assert.deepEqual(
        (await Promise.all(waiting)).map(({ value }) => textOf(value)),
        ["three", "four"],
      );
      await subscription.return();
      assert.equal((await subscription.next()).done, true);
    });

    test("topics can be added and removed, and a re-added topic resumes from its new cursor", async () => {
      const first = envelopes.groupId();
      const second = envelopes.groupId();
      const a = topics.groupMessages(first);
      const b = topics.groupMessages(second);
      const subscription = backend.subscribe();
      const [stored] = await publish(first, "a1");
      await publish(first, "a2");
      subscription.add(a);
      assert.deepEqual(await texts(subscription, 2), ["a1", "a2"]);
      subscription.add([a, { topic: b }]);
      await publish(second, "b1");
      assert.deepEqual(await texts(subscription, 1), ["b1"]);
      subscription.remove(a);
      subscription.add({ topic: a, after: stored.sequenceId });
      assert.deepEqual(await texts(subscription, 1), ["a2"]);
      subscription.remove(topics.bytes(b));
      await publish(second, "b2");
      await publish(first, "a3");
      assert.deepEqual(await texts(subscription, 1), ["a3"]);
      assert.deepEqual([...subscription.cursors().keys()], [a]);
      await subscription.return();
    });

    test("a subscription resumes after a deployment restart without gaps or duplicates", async () => {
      const group = envelopes.groupId();
      const subscription = backend.subscribe(topics.groupMessages(group));
      const expected = [];
      const read = [];
      for (let round = 0; round < 3; round += 1) {
        for (let at = 0; at < 5; at += 1) {
          expected.push(`${round} ${at}`);
          await publish(group, `${round} ${at}`);
        }
        read.push(...(await texts(subscription, 3)));
        await deployment.killRuntime();
      }
      read.push(...(await texts(subscription, expected.length - read.length)));
      assert.deepEqual(read, expected);
      const resumed = backend.subscribe(Array.from(subscription.cursors(), ([topic, after]) => ({ topic, after })));
      await publish(group, "last");
      assert.deepEqual(await texts(subscription, 1), ["last"]);
      assert.deepEqual(await texts(resumed, 1), ["last"]);
      await subscription.return();
      await resumed.return();
    });

    test("subscribe() throws on an invalid topic or cursor, and ends when its signal is aborted", async () => {
      assert.throws(() => backend.subscribe("00ff"), ConclaveError);
      assert.throws(
        () => backend.subscribe({ topic: topics.commitLog(envelopes.groupId()), after: -1n }),
        ConclaveError,
      );
      const controller = new AbortController();
      const subscription = backend.subscribe(topics.commitLog(envelopes.groupId()), { signal: controller.signal });
      const next = subscription.next();
      controller.abort();
      assert.equal((await next).done, true);
    });
  });
}

// API-292, API-293, API-294, API-295
test("statistics() and statisticsSummary() count each RPC, and clearStatistics() resets the counts", async (t) => {
  const door = new FetchInterceptor();
  t.after(() => door.close());
  const backend = await Backend.connect({ url: deployment.url });
  t.after(() => backend.close());
  const topic = topics.groupMessages(envelopes.groupId());
  backend.clearStatistics();
  assert.deepEqual(backend.statistics(), CALLS_NONE);
  await backend.publish([post(envelopes.groupId(), "counted")]);
  await Array.fromAsync(backend.query(topic));
  await Array.fromAsync(backend.query(topic));
  await backend.newest([topic]);
  await backend.getInboxIds([{ identifier: "0x0000000000000000000000000000000000000001", kind: "ethereum" }]);
  door.inPlace = ({ method }) =>
    method.startsWith("Verify")
      ? messageResponse("xmtp.backend.v1.VerifySmartContractWalletSignaturesResponse", {
          responses: [{ isValid: true }],
        })
      : undefined;
  await backend.verifySmartContractWalletSignatures([
    { accountId: "eip155:1:0x01", hash: new Uint8Array(32), signature: new Uint8Array() },
  ]);
  const subscription = backend.subscribe(topic);
  await subscription.caughtUp();
  const counted = {
    publish: 1,
    query: 2,
    queryNewest: 1,
    subscribe: 1,
    subscribeStatic: 0,
    getInboxIds: 1,
    verifySmartContractWalletSignatures: 1,
  };
  assert.deepEqual(backend.statistics(), counted);
  const summary = backend.statisticsSummary();
  for (const [name, count] of Object.entries(counted)) assert.match(summary, new RegExp(`^${name} +${count}$`, "m"));
  backend.clearStatistics();
  assert.deepEqual(backend.statistics(), CALLS_NONE);
  await subscription.return();
  const { WebSocket } = globalThis;
  delete globalThis.WebSocket;
  try {
    const other = backend.subscribe(topic);
    await other.caughtUp();
    assert.deepEqual(backend.statistics(), { ...CALLS_NONE, subscribeStatic: 1 });
    await other.return();
  } finally {
    globalThis.WebSocket = WebSocket;
  }
});

describe("a deployment with a short keepalive interval", () => {
  let deployment;
  before(async () => {
    const variables = { CONCLAVE_KEEPALIVE_INTERVAL_MS: "100", CONCLAVE_MAX_PONG_WAIT_MS: "1000" };
    deployment = await Deployment.start({ shards: 1, variables });
  });
  after(() => deployment?.stop());

  // API-256
  test("the client answers the server's pings, so the stream stays open", async () => {
    const { WebSocket } = globalThis;
    let pongs = 0;
    globalThis.WebSocket = class extends WebSocket {
      send(bytes) {
        // Byte 5 follows the frame header, and 0x1a is the protobuf tag of field 3, a Pong.
        if (bytes[5] === 0x1a) pongs += 1;
        super.send(bytes);
      }
    };
    try {
      const backend = await Backend.connect({ url: deployment.url });
      const group = envelopes.groupId();
      const subscription = backend.subscribe(topics.groupMessages(group));
      await until("more Pongs than a stream lives without", () => pongs >= 15);
      await backend.publish([post(group, "still there")]);
      assert.deepEqual(await texts(subscription, 1), ["still there"]);
      assert.equal(backend.statistics().subscribe, 1);
      backend.close();
    } finally {
      globalThis.WebSocket = WebSocket;
    }
  });
});

describe("a deployment that requires credentials", () => {
  const KEY = "an-api-key-of-32-bytes-and-more-than-that";
  let deployment;
  before(async () => {
    deployment = await Deployment.start({
      shards: 1,
      variables: { CONCLAVE_AUTH_ENABLED: "true", CONCLAVE_AUTH_API_KEY_app: KEY },
    });
  });
  after(() => deployment?.stop());

  test("the client sends its token on calls and WebSockets, and refreshes a rejected token once", async () => {
    const group = envelopes.groupId();
    let asked = 0;
    const credential = () => Promise.resolve([`${KEY}-withdrawn`, KEY][asked++]);
    for (const given of [KEY, credential]) {
      const backend = await Backend.connect({ url: deployment.url, credential: given });
      const subscription = backend.subscribe(topics.groupMessages(group));
      await backend.publish([post(group, `by ${typeof given}`)]);
      while (!(await texts(subscription, 1)).includes(`by ${typeof given}`));
      backend.close();
    }
    assert.equal(asked, 2, "calls that are refused at once make one request for another token");
  });

  test("calls and subscriptions fail with `unauthenticated` if the refreshed token is also rejected", async () => {
    let asked = 0;
    const backend = await Backend.connect({ url: deployment.url, credential: () => `wrong-${asked++}` });
    const error = await expectFailure(() => backend.newest(topics.groupMessages(envelopes.groupId())));
    assert.deepEqual([error.code, asked], ["unauthenticated", 2]);
    const subscription = backend.subscribe(topics.groupMessages(envelopes.groupId()));
    assert.equal((await expectFailure(() => subscription.next())).code, "unauthenticated");
    assert.equal((await subscription.next()).done, true);
    backend.close();
  });
});
